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
	fresh := func(tx *rule.Tx, g *gadget) bool { return g.vars[1].Get(tx) == 0 }
	never := func(tx *rule.Tx, g *gadget) bool { return tx.Given("never", false) && fresh(tx, g) }
	set := func(x int8) func(*rule.Tx, *gadget) {
		return func(tx *rule.Tx, g *gadget) { g.vars[1].Set(tx, x) }
	}
	receive := func(name string, when func(*rule.Tx, *gadget) bool, x int8) rule.Rule[*gadget] {
		return rule.On(name, func(tx *rule.Tx, g *gadget, _ note) bool { return when(tx, g) },
			func(tx *rule.Tx, g *gadget, _ note) { set(x)(tx, g) })
	}
	for x, want := range map[int8]explore.Fate{1: explore.Redundant, 2: explore.Alive} {
		turns := gadgets(rule.Upon("first", never, set(x)), rule.Upon("second", fresh, set(1)))
		turns.Turns = true
		messages := gadgets(receive("first", never, x), receive("second", fresh, 1), stage(1, 0, anyTime, sends(0, note{})))
		for _, w := range []rule.World[*gadget]{turns, messages} {
			score, err := explore.Mutate(w)
			require.NoError(t, err)
			fates := map[string]explore.Fate{}
			for _, v := range score.Verdicts {
				fates[v.Conjunct] = v.Fate
			}
			require.Equal(t, want, fates["never"])
		}
	}
}
