package explore_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

// Without its conjunct the first rule preempts the second, so the mutant has as many states as the
// table. They are the same only if both rules have the same effect.
func TestMutantWithAsManyOtherStatesIsAlive(t *testing.T) {
	set := func(x int8) func(*rule.Tx, *gadget) {
		return func(tx *rule.Tx, g *gadget) { g.vars[1].Set(tx, x) }
	}
	receive := func(name string, passes bool, x int8) rule.Rule[*gadget] {
		return rule.On(name, func(tx *rule.Tx, g *gadget, _ note) bool {
			return tx.Given("passes", passes) && tx.Given("fresh", g.vars[1].Get(tx) == 0)
		}, func(tx *rule.Tx, g *gadget, _ note) { set(x)(tx, g) })
	}
	upon := func(name string, passes bool, x int8) rule.Rule[*gadget] {
		return rule.Upon(name, func(tx *rule.Tx, g *gadget) bool {
			return tx.Given("passes", passes) && tx.Given("fresh", g.vars[1].Get(tx) == 0)
		}, set(x))
	}
	for x, want := range map[int8]explore.Fate{1: explore.Redundant, 2: explore.Alive} {
		turns := gadgets(upon("first", false, x), upon("second", true, 1))
		turns.Turns = true
		messages := gadgets(receive("first", false, x), receive("second", true, 1), stage(1, 0, anyTime, sends(0, note{})))
		for _, w := range []rule.World[*gadget]{turns, messages} {
			score, err := explore.Mutate(w)
			require.NoError(t, err)
			fates := map[string]explore.Fate{}
			for _, v := range score.Verdicts {
				fates[v.Rule+"/"+v.Conjunct] = v.Fate
			}
			require.Equal(t, want, fates["first/passes"])
		}
	}
}

// A user needs both names for --drop, and each may contain single spaces.
func TestVerdictSeparatesALongRuleFromItsConjunct(t *testing.T) {
	v := explore.Verdict{Rule: "announce the servers that have a log", Conjunct: "role = leader", Fate: explore.Alive}
	require.Contains(t, v.String(), "have a log  role = leader")
}
