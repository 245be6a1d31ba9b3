package adversary

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/history"
)

const messageBytes = 1 << 10

// clients read and write a log. All nodes apply one sequence, so calls are linearizable if each takes
// effect at most once, and no earlier in that sequence than any call that had returned before it began.
type clients struct {
	*cluster
	scope        *registry.Scope
	commandBytes int // large commands travel one by one
	writeOneIn   int // ticks
	commands     uint64
	observed     uint64            // the highest index that a finished call has seen
	outcomes     map[uint64]uint64 // the index of each command; 0 if it was declined
}

func newClients(c *cluster) *clients {
	return &clients{cluster: c, commandBytes: pick(c.rand, 8, messageBytes), writeOneIn: pick(c.rand, 1, 3, 8), outcomes: map[uint64]uint64{}}
}

// call begins the calls of one tick.
func (c *clients) call(leading campaign.Set) {
	for _, n := range c.nodes {
		if !leading.Has(n.number) && !c.oneIn(40) {
			continue
		}
		if c.oneIn(c.writeOneIn) || leading.Len() > 1 && n.config.Log.Lease > 0 {
			c.begin(n, c.write)
		}
		if leading.Len() > 1 || c.oneIn(2) {
			c.begin(n, c.read)
		}
	}
}

func (c *clients) begin(n *node, call func(context.Context, *node, *host.Replica)) {
	if r := n.replica; r != nil {
		c.scope.Go("client", func(ctx context.Context) error {
			ctx, cancel := env.WithTimeout(ctx, 8*timeout)
			defer cancel()
			call(ctx, n, r)
			return nil
		})
	}
}

func (c *clients) read(ctx context.Context, n *node, r *host.Replica) {
	before := c.observed
	if _, err := r.Log().Read(ctx); err == nil && n.replica == r {
		c.observe(n, "read", n.height, before)
	}
}

func (c *clients) write(ctx context.Context, n *node, r *host.Replica) {
	c.commands++
	before, command := c.observed, make([]byte, c.commandBytes)
	binary.BigEndian.PutUint64(command, c.commands)
	switch result, err := r.Log().Propose(ctx, command); {
	case errors.Is(err, replog.ErrDeclined):
		c.settle(command, 0)
	case err == nil:
		c.settle(command, binary.BigEndian.Uint64(result))
		c.observe(n, "write", binary.BigEndian.Uint64(result), before+1)
	}
}

func (c *clients) transfer(from, to *node) {
	c.logf("%v is to hand over to %v", from, to)
	c.begin(from, func(ctx context.Context, _ *node, r *host.Replica) {
		_ = r.Log().TransferLeadership(ctx, to.config.Self) // the adversary is about to disturb it
	})
}

// changeVoters keeps the other members as learners.
func (c *clients) changeVoters(leader *node, voters campaign.Set) {
	c.logf("%v is to make %v the voters", leader, voters)
	var change host.MemberChange
	for i, m := range c.members {
		change.Add = append(change.Add, host.LogMember{ID: m.ID, Learner: !voters.Has(i)})
	}
	c.begin(leader, func(ctx context.Context, _ *node, r *host.Replica) {
		_ = r.Log().ChangeMembers(ctx, change) // the adversary is about to disturb it
	})
}

func (c *clients) observe(n *node, call string, index, least uint64) {
	if index < least {
		c.fail(fmt.Errorf("%w: a %s on %v took effect at index %d, before %d", history.ErrNotLinearizable, call, n, index, least))
	}
	if index > c.observed {
		c.observed = index
		c.logf("a %s on %v returns index %d", call, n, index)
	}
}

func (c *clients) settle(command []byte, index uint64) {
	number := binary.BigEndian.Uint64(command)
	if was, known := c.outcomes[number]; known && was != index {
		c.fail(fmt.Errorf("%w: command %d is at index %d and at %d (0: declined)", history.ErrNotLinearizable, number, was, index))
	}
	c.outcomes[number] = index
}

// machine holds a checksum of all commands, so that a skipped one shows as a disagreement.
type machine struct {
	clients *clients
	node    *node
	sum     uint32
}

func (m *machine) state() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, m.node.height), m.sum)
}

func (m *machine) Apply(_ context.Context, index uint64, command []byte) ([]byte, error) {
	m.node.height, m.sum = index, crc32.Update(m.sum, crc32.IEEETable, command)
	m.clients.agree(m.node, index, m.state())
	m.clients.settle(command, index)
	return m.state(), nil
}

func (m *machine) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes(m.state()), nil
}

func (m *machine) RestoreSnapshot(_ context.Context, _ uint64, r io.Reader) error {
	state, err := io.ReadAll(r)
	if err == nil {
		m.node.height, m.sum = binary.BigEndian.Uint64(state), binary.BigEndian.Uint32(state[8:])
	}
	return err
}
