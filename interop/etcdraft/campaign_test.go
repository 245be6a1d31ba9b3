package etcdraft

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/campaign"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// cluster is one run of the campaign.
type cluster struct {
	wrap     func(*replica) machine.Machine
	members  []p2p.PeerID
	propose  []func(context.Context, []byte)
	newest   []int             // the highest request that each running node has applied
	decided  map[uint64]string // the first entry that any node applied at an index
	conflict error
}

func raftCampaign(wrap func(*replica) machine.Machine) campaign.Campaign {
	return campaign.Campaign{
		Timeout: time.Second, Sizes: []int{3, 5}, Tolerates: func(nodes int) int { return (nodes - 1) / 2 },
		New: func(_ context.Context, nodes int) campaign.System {
			c := &cluster{wrap: wrap, propose: make([]func(context.Context, []byte), nodes), newest: make([]int, nodes), decided: map[uint64]string{}}
			for i := range nodes {
				c.members = append(c.members, campaign.ID(i))
			}
			return campaign.System{Run: c.run, Request: c.request, RequestsOnNode: true, Always: func(*stm.Tx) error { return c.conflict }, Eventually: c.progress}
		},
	}
}

func (c *cluster) run(ctx context.Context, n campaign.Node) error {
	c.newest[n.Index] = 0
	r, err := restore(ctx, n.Store, c.members, n.Index, func(e *raftpb.Entry) { c.applied(n.Index, e) })
	if err != nil {
		return err
	}
	runner, err := machine.New(machine.Config{Name: "etcd", Network: n.Network, Store: n.Store, Peers: n.Address, Tick: time.Second / electionTicks}, c.wrap(r))
	if err != nil {
		return err
	}
	c.propose[n.Index] = func(ctx context.Context, command []byte) {
		_ = runner.Do(ctx, func() error { return r.Propose(command) }) // there may be no leader
	}
	return runner.Run(ctx)
}

func (c *cluster) request(ctx context.Context, node, number int) {
	if propose := c.propose[node]; propose != nil {
		propose(ctx, []byte(strconv.Itoa(number)))
	}
}

func (c *cluster) applied(node int, e *raftpb.Entry) {
	entry := fmt.Sprintf("%q of term %d", e.Data, e.GetTerm())
	if first, ok := c.decided[e.GetIndex()]; !ok {
		c.decided[e.GetIndex()] = entry
	} else if first != entry && c.conflict == nil {
		c.conflict = fmt.Errorf("two entries were committed at index %d: %s and %s", e.GetIndex(), first, entry)
	}
	number, _ := strconv.Atoi(string(e.Data)) // a new leader's entry is empty
	c.newest[node] = max(c.newest[node], number)
}

// progress needs all nodes only after a complete repair: Raft does not relay to a node that is cut off
// from its leader.
func (c *cluster) progress(_ *stm.Tx, r campaign.Repair) error {
	behind := slices.DeleteFunc(slices.Clone(r.Healthy), func(i int) bool { return c.newest[i] > r.FirstRequest })
	if len(behind) == len(r.Healthy) || r.Complete && len(behind) > 0 {
		return fmt.Errorf("nodes %v have applied no request after number %d", behind, r.FirstRequest)
	}
	return nil
}

func unchanged(r *replica) machine.Machine { return r }

func TestRawNodePasses(t *testing.T) {
	simtest.Check(t, raftCampaign(unchanged).Run, simtest.Runs(long.N(100, 3000)))
}

// sendsFirst returns each output's messages ahead of its writes.
type sendsFirst struct {
	*replica
	rest *machine.Output
}

func (s *sendsFirst) Output() (machine.Output, error) {
	if rest := s.rest; rest != nil {
		s.rest = nil
		return *rest, nil
	}
	out, err := s.replica.Output()
	if len(out.Messages) > 0 {
		s.rest, out = &machine.Output{Writes: out.Writes, Then: out.Then}, machine.Output{Messages: out.Messages}
	}
	return out, err
}

// Finds also replays the counterexample from its printed line.
func TestSendingBeforeWritingFails(t *testing.T) {
	c := raftCampaign(func(r *replica) machine.Machine { return &sendsFirst{replica: r} })
	report := simtest.Finds(t, c.Run, simtest.Replays(40))
	require.Contains(t, report, "SIM_REPLAY=")
	require.Regexp(t, "two entries were committed|Was the raft log corrupted, truncated, or lost", report)
	t.Logf("%.1500s", report)
}

type ownTimer struct{ *replica }

func (r ownTimer) Tick() { r.RawNode.Tick() }

func TestOnlyRawNodesTimerEscapesTheSeed(t *testing.T) {
	repeats := func(c campaign.Campaign) bool {
		for seed := range uint64(10) {
			if sim.Run(seed, c.Run).Same(sim.Run(seed, c.Run)) != nil {
				return false
			}
		}
		return true
	}
	require.True(t, repeats(raftCampaign(unchanged)))
	require.False(t, repeats(raftCampaign(func(r *replica) machine.Machine { return ownTimer{r} })))
}
