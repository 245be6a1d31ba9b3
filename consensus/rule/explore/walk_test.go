package explore_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/explore"
)

func ExampleWalk() {
	r := explore.Walk(twoPhaseWorld(), 1, 5000)
	fmt.Println(r.Transitions, r.Err, r.NeverFired())
	// Output: 5000 <nil> []
}

func TestWalksAreSeeded(t *testing.T) {
	w := tendWorld(false, rule.Durable[at])
	w.Faulty, w.Peers = []rule.Peer{2, faulty}, w.Peers[:2] // one too many
	r := explore.Walk(w, 1, 200_000)
	require.ErrorIs(t, r.Err, errAgreement)
	require.Equal(t, r, explore.Walk(w, 1, 200_000))
	require.NotEqual(t, explore.Walk(w, 1, 100).Fired, explore.Walk(w, 2, 100).Fired)

	var v *explore.Violation
	require.ErrorAs(t, r.Err, &v)
	var err error
	story, found := explore.Tell(w), false
	for _, step := range v.Story {
		found, err = story.Step(step)
		require.True(t, found, step)
	}
	require.ErrorIs(t, err, errAgreement, "the counterexample can be replayed")
}

func TestWalksGoDeepWithinBounds(t *testing.T) {
	type counter = *rule.Var[int]
	w := rule.World[counter]{Peers: []rule.Peer{0}, Table: rule.Table[counter]{Name: "counter",
		New: func(s *rule.Space) counter { return rule.Durable(s, "n", 0) },
		Rules: []rule.Rule[counter]{
			rule.Upon("count", func(*rule.Tx, counter) bool { return true }, func(tx *rule.Tx, n counter) { n.Set(tx, n.Get(tx)+1) }),
		}}, Bound: func(tx *rule.Tx, ns []counter) bool { return ns[0].Get(tx) <= 5000 }}
	r := explore.Walk(w, 1, 50_000)
	require.NoError(t, r.Err)
	require.Equal(t, 5000, r.Depth)
}

func TestWalkStopsWithinAFewSteps(t *testing.T) {
	stop, seen := errors.New("stop"), 0
	w := twoPhaseWorld()
	w.Progress = func(states int) error {
		seen = states
		if states > 100 {
			return stop
		}
		return nil
	}
	require.ErrorIs(t, explore.Walk(w, 1, 5000).Err, stop)
	require.LessOrEqual(t, seen, 108)
}

func TestWalkEdges(t *testing.T) {
	require.ErrorContains(t, explore.Walk(gadgets(), 1, 0).Err, "a walk of 0 steps")
	require.Equal(t, []string{"stage 1 of p0"}, explore.Walk(gadgets(stage(0, 1, anyTime, flag)), 1, 1<<30).NeverFired())
	requireOutcome(t, explore.ErrPanic, gadgets(stage(0, 0, anyTime, nothing), stage(0, 1, anyTime, func(*rule.Tx, *gadget) { panic("oops") })))

	w := gadgets(stage(0, 0, anyTime, sends(1, note{0})), stage(0, 1, anyTime, sends(1, note{1})), on[note](count))
	w.MessagesMax = 1
	require.NoError(t, explore.Walk(w, 1, 100).Err, "a limit of the model ends one walk, and is no violation")
}

// boundedCounter counts up to limit and then flips a flag for ever. In each state the bound also
// refuses 100 jumps beyond the limit.
func boundedCounter(limit int) rule.World[*flaggedCounter] {
	always := func(*rule.Tx, *flaggedCounter) bool { return true }
	return rule.World[*flaggedCounter]{
		Peers: []rule.Peer{0},
		Table: rule.Table[*flaggedCounter]{
			Name: "counter",
			New: func(s *rule.Space) *flaggedCounter {
				return &flaggedCounter{rule.Durable(s, "n", 0), rule.Durable(s, "flag", false)}
			},
			Rules: []rule.Rule[*flaggedCounter]{
				rule.Upon("count", always, func(tx *rule.Tx, c *flaggedCounter) { c.n.Set(tx, c.n.Get(tx)+1) }),
				rule.Upon("flip",
					func(tx *rule.Tx, c *flaggedCounter) bool { return tx.Given("at the limit", c.n.Get(tx) == limit) },
					func(tx *rule.Tx, c *flaggedCounter) { c.flag.Set(tx, !c.flag.Get(tx)) }),
				rule.For("jump",
					func(*rule.Tx, *flaggedCounter) []int { return make([]int, 100) },
					func(*rule.Tx, *flaggedCounter, int) bool { return true },
					func(tx *rule.Tx, c *flaggedCounter, _ int) { c.n.Set(tx, limit+1) }),
			},
		},
		Bound: func(tx *rule.Tx, cs []*flaggedCounter) bool { return cs[0].n.Get(tx) <= limit },
	}
}

type flaggedCounter struct {
	n    *rule.Var[int]
	flag *rule.Var[bool]
}

func TestWalkEndsWhenItCyclesAtTheBound(t *testing.T) {
	r := explore.Walk(boundedCounter(100), 1, 20_000)
	require.NoError(t, r.Err)
	require.Equal(t, 20_000, r.Transitions, "new walks get the remaining steps")
	require.Positive(t, r.Fired["flip"])
	require.Less(t, r.Fired["flip"], r.Transitions/3)
}

func TestRefusalsDoNotEndAWalkThatFindsNewStates(t *testing.T) {
	r := explore.Walk(boundedCounter(2000), 1, 6000)
	require.NoError(t, r.Err)
	require.Greater(t, r.Fired["jump"], 10*r.Transitions)
	require.Greater(t, r.Depth, 2000)
}
