package explore_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

func explode(*rule.Tx, *gadget) { panic("boom") }

func TestPanicBeforeTheFirstStateIsErrPanic(t *testing.T) {
	firstTurn := gadgets(stage(1, 0, anyTime, explode))
	firstTurn.Turns = true
	greeted := gadgets(on[note](explode))
	greeted.PromptHost = true
	greeted.Start = func(tx *rule.Tx, g *gadget) { tx.Inject(rule.Host, g.self, note{}) }
	for want, w := range map[string]rule.World[*gadget]{"p1 stage 0 of p1: boom": firstTurn, "p0 receive: boom": greeted} {
		for _, r := range []explore.Result{explore.Run(w), explore.Walk(w, 1, 10)} {
			require.ErrorIs(t, r.Err, explore.ErrPanic)
			require.ErrorContains(t, r.Err, want)
		}
		require.PanicsWithValue(t, "boom", func() { explore.Tell(w) })
		require.PanicsWithValue(t, "boom", func() { w.Machine().Successors(func(uint32) bool { return true }) })
	}
}

func TestPanicOfAnInvariantHasItsStateAndBlamesNoRule(t *testing.T) {
	for _, steps := range []int{0, 1, 2} {
		w := gadgets(stage(0, 0, anyTime, nothing), stage(0, 1, anyTime, nothing))
		w.Invariant = func(tx *rule.Tx, gs []*gadget) error {
			if int(gs[0].fired.Get(tx)) == steps {
				panic("boom")
			}
			return nil
		}
		for _, r := range []explore.Result{explore.Run(w), explore.Walk(w, 1, 10)} {
			var v *explore.Violation
			require.ErrorAs(t, r.Err, &v)
			require.ErrorIs(t, v, explore.ErrPanic)
			require.Len(t, v.Story, steps)
			require.ErrorContains(t, v.Err, "Invariant")
		}
	}
}

func TestMutantThatPanicsIsCountedApart(t *testing.T) {
	risky := rule.Upon("risky", func(tx *rule.Tx, _ *gadget) bool { return tx.Given("never", false) }, explode)
	a := explore.Assurance[*gadget]{Worlds: model(gadgets(risky, stage(0, 0, anyTime, nothing)))}
	var out strings.Builder
	require.ErrorContains(t, a.Run(t.Context(), &out, ""), `a rule panics after the deletion of "risky/never"`)
	require.Contains(t, out.String(), "2 conjuncts: 1 killed by a broken promise")
	require.Contains(t, out.String(), "\n1 make a rule panic")
}
