package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/internal/wire"
)

func vote(author int, at View, value uint64) *Fact {
	k := &Kind{
		Pool: wire.Pool{Name: "vote", Slot: wire.CodecOf[View](canon.For[View]()), Value: wire.CodecOf[uint64](canon.For[uint64]())},
		View: func(slot any) View { return slot.(View) }, Step: func(any) string { return "vote" },
	}
	return k.Describe(wire.Fact{Author: author, Slot: at, Value: value})
}

func sevenMembers(t *testing.T, thresholds Thresholds) *Gate {
	var members []consensus.Member
	for _, id := range "abcdefg" {
		members = append(members, consensus.Member{ID: consensus.ID(id), Weight: 1})
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	return New(Config{Members: set, Thresholds: thresholds, Pools: 1, Rounds: 2})
}

func TestEachThresholdHasItsOwnJob(t *testing.T) {
	for _, th := range []Thresholds{{5, 3, 3}, {6, 3, 2}, {4, 1, 1}} {
		g, at := sevenMembers(t, th), View{1, 2}
		g.Add(vote(6, at, 1))
		require.False(t, g.Wants(vote(6, at, 1)), "a repetition")
		require.True(t, g.Wants(vote(6, at, 2)), "the evidence")
		require.Same(t, g.Held()[0], g.Rival(vote(6, at, 2)))
		g.Add(vote(6, at, 2))
		third, vouched := vote(6, at, 3), vote(6, at, 4)
		vouched.Kind.Votes = func(wire.Fact) Citation { return third.Citation() }
		for backers := range consensus.Weight(6) {
			require.Equal(t, backers+1 < th.Witness, g.Beyond(View{1, 4}))
			require.Equal(t, backers >= th.Backing, g.Wants(third))
			g.Add(vote(int(backers), at, 3))
			require.Equal(t, backers+1 >= th.Quorum, g.Wants(vouched))
		}
		require.NoError(t, g.Check())
	}
}

func TestPruningLeavesEarlierResultsAlone(t *testing.T) {
	g := sevenMembers(t, Thresholds{5, 3, 3})
	facts := []*Fact{vote(0, View{1, 0}, 1), vote(0, View{0, 1}, 1), vote(0, View{0, 2}, 1)}
	for _, f := range facts {
		g.Add(f)
	}
	published := g.Held()
	require.False(t, g.Due(Position{View: View{2, 0}}))
	g.Advance(1)
	require.True(t, g.Due(Position{View: View{2, 0}}))
	require.Equal(t, facts[1:], g.Held())
	g.SetFloors([]View{{0, 2}})
	require.Equal(t, facts[2:], g.Held())
	require.Empty(t, g.Cited(facts[1].Citation()))
	require.Equal(t, facts, published)
	require.NoError(t, g.Check())
}

func TestRoundsAreLimitedOnlyWhileCatchingUp(t *testing.T) {
	g, far := sevenMembers(t, Thresholds{5, 3, 3}), vote(0, View{0, laggingRoundsMax + 3}, 1)
	g.SetCatchingUp(true)
	require.True(t, g.TooFarAboveFloor(far))
	require.False(t, g.TooFarAboveFloor(vote(0, View{0, laggingRoundsMax + 2}, 1)))
	g.TakeMoved()
	g.SetCatchingUp(false)
	require.True(t, g.TakeMoved())
	require.False(t, g.TooFarAboveFloor(far))
}

func TestCheckFindsBrokenInvariants(t *testing.T) {
	for name, damage := range map[string]func(*Gate){
		"twice":    func(g *Gate) { g.Add(vote(0, View{1, 0}, 1)) },
		"outdated": func(g *Gate) { g.applied = 1 },
		"unlisted": func(g *Gate) { clear(g.backers) },
		"stray":    func(g *Gate) { g.views[poolView{}] = &viewFacts{byAuthor: map[int][]*Fact{0: g.held}} },
	} {
		g := sevenMembers(t, Thresholds{5, 3, 3})
		g.Add(vote(0, View{1, 0}, 1))
		damage(g)
		require.Error(t, g.Check(), name)
	}
}
