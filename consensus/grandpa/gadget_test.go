package grandpa

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// metronome is a producer whose block h appears on all nodes in slot h.
type metronome struct {
	consensus.App
	host.Speculator
	slots   host.Slots
	applied *stm.Var[uint64]
	branch  *stm.Var[*host.Branch]
}

func withMetronome(_ int, c *host.Config) {
	c.App = &metronome{c.App, c.App.(host.Speculator), c.Slots, stm.NewVar(uint64(0)), stm.NewVar(new(host.Branch))}
	c.Work, c.Empty = func(*stm.Tx) bool { return false }, -1
}

func (m *metronome) Branch(tx *stm.Tx) *host.Branch {
	b := &host.Branch{After: m.applied.Get(tx)}
	for h := b.After + 1; h <= b.After+2*host.BranchMax && env.Reached(tx, m.slots.Start.Add(time.Duration(h)*m.slots.Length)); h++ {
		b.Payloads = append(b.Payloads, binary.BigEndian.AppendUint64(nil, h))
	}
	if old := m.branch.Get(tx); old.After != b.After || len(old.Payloads) != len(b.Payloads) {
		m.branch.Set(tx, b)
	}
	return m.branch.Get(tx)
}

func (m *metronome) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	if err := stm.Do(ctx, func(tx *stm.Tx) error { m.applied.Set(tx, d.Height); return nil }); err != nil {
		return consensus.Outcome{}, err
	}
	return m.App.Apply(ctx, d)
}

func (m *metronome) Restore(ctx context.Context, s consensus.Snapshot) error {
	if err := stm.Do(ctx, func(tx *stm.Tx) error { m.applied.Set(tx, s.Height); return nil }); err != nil {
		return err
	}
	return m.App.Restore(ctx, s)
}

func TestGadgetTakesItsTimerAndTwoDelays(t *testing.T) {
	c := assure.Cluster{Protocol: Protocol(), Members: 4, Latency: 10 * time.Millisecond, Configure: withMetronome}
	var took time.Duration
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		made := env.Now(ctx).Add(3 * time.Second)
		return c.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			err := n.Reach(ctx, 3)
			took = env.Since(ctx, made)
			return err
		})
	}).Err)
	require.Equal(t, time.Second/4+2*c.Latency, took)
}

// flooding returns the gadget, with a voter 0 that fills the whole window of rounds with the longest
// votes for blocks that do not exist.
func flooding() host.Protocol {
	p := newProtocol(false).family()
	correct := p.Table
	flood := rule.For("Flood",
		func(tx *rule.Tx, s *state) (rounds []uint64) {
			for ahead := range s.epoch.Window {
				if _, voted := s.prevotes.Own(tx, s.round.Get(tx)+ahead); !voted {
					rounds = append(rounds, s.round.Get(tx)+ahead)
				}
			}
			return rounds
		},
		func(*rule.Tx, *state, uint64) bool { return true },
		func(tx *rule.Tx, s *state, round uint64) {
			var invented path
			for i := range host.BranchMax {
				invented += pathOf(chain.HashOf(fmt.Append(nil, round, i)))
			}
			s.prevotes.Say(tx, round, s.branchOf(tx, invented))
			s.precommits.Say(tx, round, s.branchOf(tx, invented))
		})
	p.Table = func(e host.Epoch) rule.Table[*state] {
		t := correct(e)
		if e.Self == 0 {
			t.Rules = append([]rule.Rule[*state]{flood}, t.Rules...)
		}
		return t
	}
	return p
}

func TestMemoryIsFlatUnderUnknownBlocksAndWithoutFinality(t *testing.T) {
	long.SkipUnlessWide(t)
	c := assure.Cluster{Protocol: flooding(), Members: 4, Configure: func(node int, c *host.Config) {
		withMetronome(node, c)
		c.Pace.First = 4 * c.Slots.Length // one round for each block
		c.Limits.Rounds = 4
	}}
	usage, err := c.CheckMemory(assure.MemoryCheck{Heights: long.N(64, 110_000), Outage: long.N(200, 10_000)})
	require.NoError(t, err)
	t.Log(usage)
}
