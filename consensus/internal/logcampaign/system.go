package logcampaign

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const longestLog = 200 // entries between snapshots: more than most runs have

// system runs replicas under a campaign.
type system struct {
	campaign.Unmeasured
	cluster   *campaign.Cluster
	transport *transport
	options   Options
	adapter   Adapter
	servers   []*stm.Var[*Machine] // nil: down

	// The workload varies by seed, since load and changes of leader can both hide a fault.
	serial, busy bool // the client makes one call at a time; it is making one
	transfers    bool // it transfers leadership now and then
	interrupts   int  // membership changes during which the leader is yet to be restarted

	observed uint64         // the highest index that a finished call has seen
	outcomes map[int]uint64 // where each command was applied; 0 if it was declined
}

// New returns the system for one run of a campaign whose timeout is [Election].
func New(ctx context.Context, c *campaign.Cluster, a Adapter) campaign.System {
	random := rand.New(rand.NewPCG(env.Rand(ctx).Uint64(), 0))
	s := &system{
		cluster: c, transport: newTransport(c, random), options: drawOptions(random), adapter: a,
		outcomes: map[int]uint64{},
		serial:   random.IntN(2) == 0, transfers: random.IntN(4) == 0, interrupts: 3 * random.IntN(2),
	}
	for range c.Nodes() {
		s.servers = append(s.servers, stm.NewVar[*Machine](nil))
	}
	if c.Faults.Has(campaign.SparseTopology) {
		c.SetBound(180 * Election) // elections take longer, and one link may carry the traffic of all followers
	}
	return campaign.System{
		Run: s.run, Submit: s.submit, Reconfigure: s.reconfigure, Budget: s.budget,
		Down:        func(ctx context.Context, node int) error { return s.publish(ctx, node, nil) },
		MemoryBytes: 256<<10 + 4*c.StateBytes + (longestLog+50)*c.PayloadBytes,
	}
}

func drawOptions(r *rand.Rand) Options {
	return Options{
		SnapshotEvery: []int{4, 8, 16, 32, longestLog, longestLog}[r.IntN(6)],
		Election:      Election + time.Duration(r.IntN(2))*Election/4,
		Heartbeat:     Election / time.Duration(3+r.IntN(4)),
		Lease:         time.Duration(r.IntN(2)) * Lease,
		MessageBytes:  4 << 10 << r.IntN(3),
		FlightBytes:   16 << 10 << r.IntN(4),
		Trailing:      1 + r.IntN(4),
	}
}

// budget allows each follower its heartbeats and each decided byte twice, and a state per recovery.
// A cluster that compacts its log this often also sends states to followers that only lag.
func (s *system) budget(u campaign.Usage) int {
	c := s.cluster
	state := c.StateBytes + 16*c.PayloadBytes
	perNode := 2*u.DecidedBytes + (2<<10+c.PayloadBytes)*u.Timeouts + state
	bytes := c.Nodes()*perNode + u.Recoveries*state
	if c.Faults.Has(campaign.SparseTopology) {
		bytes *= 1 + c.Nodes()/3 // every hop counts
	}
	if s.transport.unreliable {
		bytes *= 3
	}
	return bytes
}

func (s *system) run(ctx context.Context, in campaign.Incarnation) error {
	o := s.options
	if in.Edit != nil {
		o = drawOptions(in.Edit)
	}
	if c := s.cluster; c.Faults.Has(campaign.SparseTopology) { // a round trip along a broken ring must fit
		o.Election = max(o.Election, 4*time.Duration(c.Nodes()-1)*c.Latency)
	}
	sv := &Machine{system: s, node: in.Node}
	var err error
	if sv.replica, err = s.adapter.New(in, o, sv); err != nil {
		return err
	}
	s.cluster.Track(in.Node, sv.replica)
	if err := s.publish(ctx, in.Node, sv); err != nil {
		return err
	}
	if s.adapter.Connected {
		return sv.replica.Run(ctx)
	}
	return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
		scope.Go("send", func(ctx context.Context) error { return s.transport.send(ctx, sv) })
		scope.Go("receive", func(ctx context.Context) error { return s.transport.receive(ctx, sv) })
		return sv.replica.Run(ctx)
	})
}

func (s *system) publish(ctx context.Context, node int, sv *Machine) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { s.servers[node].Set(tx, sv); return nil })
}

// Machine is the state machine of one incarnation. It holds the index of the last command and a checksum of
// all commands, so that a wrong snapshot shows as a disagreement.
type Machine struct {
	system  *system
	node    int
	replica Replica
	last    uint64
	sum     uint32
}

// Apply carries out a command and reports it to the oracles. The result is its index, in 8 bytes.
func (sv *Machine) Apply(_ context.Context, at uint64, command []byte) ([]byte, error) {
	sv.last, sv.sum = at, crc32.Update(sv.sum, crc32.IEEETable, command)
	sv.system.cluster.Decided(sv.node, at, slices.Concat(binary.BigEndian.AppendUint32(nil, sv.sum), command))
	sv.system.recordOutcome(command, at)
	return binary.BigEndian.AppendUint64(nil, at), nil
}

// OpenSnapshot returns the state, padded to the size that the plan asks for.
func (sv *Machine) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	b := make(host.SnapshotBytes, 8+sv.system.cluster.StateBytes+4)
	binary.BigEndian.PutUint64(b, sv.last)
	binary.BigEndian.PutUint32(b[len(b)-4:], sv.sum)
	return b, nil
}

// RestoreSnapshot replaces the state by a snapshot.
func (sv *Machine) RestoreSnapshot(_ context.Context, _ uint64, r io.Reader) error {
	b, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	sv.last, sv.sum = binary.BigEndian.Uint64(b), binary.BigEndian.Uint32(b[8+sv.system.cluster.StateBytes:])
	sv.system.cluster.Reached(sv.node, sv.last)
	return nil
}
