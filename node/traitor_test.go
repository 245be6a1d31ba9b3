package node_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/property"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

// betrayed lets honest nodes live with traitors: they agree, go on when left alone, and accuse nobody honest.
func (s *stage) betrayed(ctx context.Context, seen property.Property, faults ...scenario.Fault) error {
	x := s.scenario(40*time.Second, faults...)
	x.Properties = append(x.Properties, seen, property.Holds("no honest node is accused", func(tx *stm.Tx) error {
		return s.accused(tx, func(m *member) bool { return !m.traitor })
	}))
	x.Liveness = &scenario.Liveness{Progress: s.height, By: 3, Within: time.Minute}
	for _, m := range s.members {
		if !m.traitor {
			x.Liveness.Core = append(x.Liveness.Core, string(m.Address()))
		}
	}
	return x.Run(ctx)
}

// accused is a violation that an honest node has recorded of one of those asked for.
func (s *stage) accused(tx *stm.Tx, whom func(m *member) bool) error {
	for _, m := range s.members {
		n := m.now.Get(tx)
		if n == nil || m.traitor {
			continue
		}
		for _, v := range n.Violations(tx) {
			for _, o := range s.members {
				if v.Peer == name(o.i) && whom(o) {
					return fmt.Errorf("%s accuses %w", m.Address(), v)
				}
			}
		}
	}
	return nil
}

// twins is a scenario in which one leader of four is two nodes. Each of them is honest; together they sign two blocks in a slot.
func twins(known bool) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		s := newStage(ctx, 4)
		for _, m := range []*member{s.members[3], s.add(3, "n3 again")} {
			m.traitor = known
		}
		return s.betrayed(ctx, property.Sometimes("a slot has two blocks", func(tx *stm.Tx) bool {
			all := s.signed.All(tx)
			return len(all) > 1 && all[len(all)-1].twice(all[len(all)-2])
		}), scenario.Partition(scenario.Fault{Name: "partition", Every: 5 * time.Second, For: 3 * time.Second}, s.Net, name(0), name(1), name(2), name(3), "n3 again"))
	}
}

// TestTwins: honest nodes agree in spite of a leader that signs two blocks a slot; who does not know of the twin sees what it does.
func TestTwins(t *testing.T) {
	long.SkipUnlessWide(t)
	simtest.Check(t, twins(true), simtest.Runs(long.N(2, 500)))
	report := simtest.Finds(t, twins(false), simtest.Replays(long.N(4, 200)))
	require.Contains(t, report, "a leader signs one block a slot")
}

// liar is a scenario in which one node of four lies to the others.
func liar(known bool) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		s := newStage(ctx, 4)
		evil := s.members[3]
		evil.traitor = known
		evil.plant = func(ctx context.Context, _ *registry.Scope, cfg *config) {
			cfg.Network = scenario.Traitor(ctx, cfg.Network,
				scenario.Lie{Name: "altered", Chance: 0.01, Tell: scenario.Alter},
				scenario.Lie{Name: "repeated", Chance: 0.01, Tell: scenario.Repeat},
				scenario.Lie{Name: "withheld", Chance: 0.01, Tell: scenario.Withhold})
		}
		return s.betrayed(ctx, property.Sometimes("the liar is found out", func(tx *stm.Tx) bool {
			return s.accused(tx, func(m *member) bool { return m == evil }) != nil
		}))
	}
}

// TestLiar: honest nodes agree in spite of a node that alters, repeats and withholds what it says, and record what it did.
func TestLiar(t *testing.T) {
	long.SkipUnlessWide(t)
	simtest.Check(t, liar(true), simtest.Runs(long.N(6, 500)))
	report := simtest.Finds(t, liar(false), simtest.Replays(long.N(8, 200)))
	require.Contains(t, report, "no honest node is accused")
	require.Contains(t, report, "accuses p2p: peer n")
}
