package explore_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

var errFlagged = errors.New("flagged")

func flag(tx *rule.Tx, g *gadget)    { g.vars[0].Set(tx, 1) }
func nothing(*rule.Tx, *gadget)      {}
func anyTime(*rule.Tx, *gadget) bool { return true }

// stage is the rule that a process fires as its n-th, from 0.
func stage(self rule.Peer, n uint8, when func(*rule.Tx, *gadget) bool, do func(*rule.Tx, *gadget)) rule.Rule[*gadget] {
	return rule.Upon(fmt.Sprintf("stage %d of %v", n, self), func(tx *rule.Tx, g *gadget) bool {
		return tx.Given("due", g.self == self && g.fired.Get(tx) == n && when(tx, g))
	}, func(tx *rule.Tx, g *gadget) { g.fired.Set(tx, n+1); do(tx, g) })
}

// gadgets is a model in which process 0 must not flag.
func gadgets(rules ...rule.Rule[*gadget]) rule.World[*gadget] {
	return rule.World[*gadget]{Table: rule.Table[*gadget]{Name: "gadgets", New: newGadget, Rules: rules}, Peers: []rule.Peer{0, 1},
		Invariant: func(tx *rule.Tx, gs []*gadget) error {
			if gs[0].vars[0].Get(tx) != 0 {
				return errFlagged
			}
			return nil
		}}
}

// requireOutcome checks that a search and walks both end with want, which may be nil.
func requireOutcome(t *testing.T, want error, w rule.World[*gadget]) {
	t.Helper()
	require.ErrorIs(t, explore.Run(w).Err, want, "search")
	steps := 300
	if errors.Is(want, errFlagged) {
		steps = 50_000 // ends with the violation
	}
	require.ErrorIs(t, explore.Walk(w, 1, steps).Err, want, "walk")
}

func says(slot, v int8) func(*rule.Tx, *gadget) {
	return func(tx *rule.Tx, g *gadget) { g.pools[0].Say(tx, slot, v) }
}

func hasSlot(slot int8) func(*rule.Tx, *gadget) bool {
	return func(tx *rule.Tx, g *gadget) bool { return g.pools[0].WeightAny(tx, slot) > 0 }
}

func not(f func(*rule.Tx, *gadget) bool) func(*rule.Tx, *gadget) bool {
	return func(tx *rule.Tx, g *gadget) bool { return !f(tx, g) }
}

func TestFactsOvertakeEachOther(t *testing.T) {
	for name, missing := range map[string]func(*rule.Tx, *gadget) bool{
		"Has":       func(tx *rule.Tx, g *gadget) bool { return !g.pools[0].Has(tx, 1, 0, 7) },
		"Weight":    func(tx *rule.Tx, g *gadget) bool { return g.pools[0].Weight(tx, 0, 7) == 0 },
		"WeightAny": not(hasSlot(0)),
		"Values":    func(tx *rule.Tx, g *gadget) bool { return g.pools[0].Values(tx, 0) == nil },
		"Facts":     func(tx *rule.Tx, g *gadget) bool { return g.pools[0].Facts(tx, 0, 7) == nil },
	} {
		t.Run(name, func(t *testing.T) {
			first, second := stage(1, 0, anyTime, says(0, 7)), stage(1, 1, anyTime, says(1, 7))
			requireOutcome(t, errFlagged, gadgets(first, second, stage(0, 0, hasSlot(1), nothing), stage(0, 1, missing, flag)))
			requireOutcome(t, errFlagged, gadgets(first, second, stage(0, 0, hasSlot(1), func(tx *rule.Tx, g *gadget) {
				if missing(tx, g) {
					flag(tx, g)
				}
			})))

			// What has arrived stays, until a crash.
			w := gadgets(first, stage(0, 0, hasSlot(0), nothing), stage(0, 1, missing, flag))
			requireOutcome(t, nil, w)
			w.Crashes = 1
			requireOutcome(t, errFlagged, w)
		})
	}
}

func TestMonotoneTableKeepsTheSharedView(t *testing.T) {
	w := tendWorld(false, rule.Durable[at])
	w.StatesMax = 5000
	r := explore.Run(w)
	require.ErrorIs(t, r.Err, explore.ErrUnfinished)
	require.False(t, r.SeparateViews)
	require.Zero(t, r.Caveats.SampledViews)
}

func TestManyViewsAreSampled(t *testing.T) {
	w := gadgets(stage(0, 0, func(tx *rule.Tx, g *gadget) bool {
		sum := uint64(0)
		for v := range int8(16) {
			sum += g.pools[0].Weight(tx, 0, v)
		}
		return sum > 8
	}, nothing))
	w.Faulty = []rule.Peer{2}
	r := explore.Run(w)
	require.NoError(t, r.Err)
	require.Equal(t, 1, r.Caveats.SampledViews)
	require.ErrorContains(t, explore.Assurance[*gadget]{Worlds: model(w)}.Run(t.Context(), t.Output(), ""), "only sampled")
}

func TestFaultyFacts(t *testing.T) {
	sees := func(vs ...int8) func(*rule.Tx, *gadget) bool {
		return func(tx *rule.Tx, g *gadget) bool { return slices.Equal(g.pools[0].Values(tx, 0), vs) }
	}
	lies := []rule.FaultyFacts{rule.MaySay("a", smallFact{Author: 2, Value: 5}, smallFact{Author: 2, Value: 6})}
	for name, c := range map[string]struct {
		w                rule.World[*gadget]
		unlisted, listed error
	}{
		"one value":       {gadgets(stage(0, 0, sees(6), flag)), explore.ErrUnsound, errFlagged},
		"any order":       {gadgets(stage(0, 0, sees(6, 5), flag)), explore.ErrUnsound, errFlagged},
		"the order stays": {gadgets(stage(0, 0, sees(6), nothing), stage(0, 1, sees(5, 6), flag)), explore.ErrUnsound, nil},
		"silence":         {gadgets(stage(0, 0, not(hasSlot(0)), flag)), errFlagged, errFlagged},
		"another slot":    {gadgets(stage(0, 0, hasSlot(1), flag)), errFlagged, nil},
		"certificate":     {gadgets(stage(0, 0, func(tx *rule.Tx, g *gadget) bool { return len(g.pools[0].Facts(tx, 0, 5)) > 0 }, flag)), errFlagged, errFlagged},
		"On":              {gadgets(on[smallFact](flag)), explore.ErrUnsound, errFlagged},
	} {
		t.Run(name, func(t *testing.T) {
			c.w.Faulty = []rule.Peer{2}
			requireOutcome(t, c.unlisted, c.w)
			c.w.FaultyFacts = lies
			requireOutcome(t, c.listed, c.w)
		})
	}
}

func TestMistakenFaultyFacts(t *testing.T) {
	for want, list := range map[string]rule.FaultyFacts{
		`no pool "c"`:                 rule.MaySay[int8, int8]("c"),
		"want []rule.Fact[int8,int8]": rule.MaySay[int, int]("a"),
		"author p1 must be in Faulty": rule.MaySay("a", smallFact{Author: 1}),
	} {
		func() {
			defer func() { require.Contains(t, recover(), want) }()
			w := gadgets()
			w.FaultyFacts = []rule.FaultyFacts{list}
			w.Machine()
		}()
	}
}

func TestFactsAreMessages(t *testing.T) {
	requireOutcome(t, errFlagged, gadgets(stage(1, 0, anyTime, says(0, 7)), on[smallFact](flag)))
	requireOutcome(t, errFlagged, gadgets(stage(1, 0, anyTime, sends(0, smallFact{Author: 2})), stage(0, 0, hasSlot(0), flag)))
	requireOutcome(t, nil, gadgets(stage(1, 0, anyTime, sends(1, smallFact{Author: 2})), stage(0, 0, hasSlot(0), flag)))
}

func TestFloorIsModelled(t *testing.T) {
	vote, prune := stage(0, 0, anyTime, says(0, 7)), func(tx *rule.Tx, g *gadget) { g.pools[0].Floor(tx, 1) }
	for _, turns := range []bool{false, true} {
		for _, when := range []func(*rule.Tx, *gadget) bool{hasSlot(0), not(hasSlot(0))} { // before and after the end of the turn
			w := gadgets(vote, stage(0, 1, anyTime, prune), stage(0, 2, when, flag))
			w.Turns = turns
			requireOutcome(t, errFlagged, w)
		}
	}
	requireOutcome(t, nil, gadgets(stage(1, 0, anyTime, says(0, 7)), stage(1, 1, anyTime, prune), stage(1, 2, not(hasSlot(0)), says(0, 8)),
		stage(0, 0, func(tx *rule.Tx, g *gadget) bool { return g.pools[0].Has(tx, 1, 0, 8) }, flag)))
}

func TestStorySurvivesTheSwitchOfViews(t *testing.T) {
	s := explore.Tell(gadgets(stage(1, 0, anyTime, says(0, 7)), stage(0, 0, not(hasSlot(0)), flag)))
	found, err := s.Step("p1")
	require.True(t, found)
	require.NoError(t, err)
	_, err = s.Step("p0")
	require.ErrorIs(t, err, errFlagged)
}
