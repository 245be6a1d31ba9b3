package chainsel

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

func TestForksThatTheAnchorPassesAreDropped(t *testing.T) {
	cfg, ours := config(store.NewMemory()), run(genesis, 6, "ours")
	cfg.K = 3
	s := stepped(t, cfg, ours[:3]...)
	forks := []chain.Block{after(genesis, "0"), after(tipOf(ours[:1]), "1"), after(tipOf(ours[:2]), "2"), after(tipOf(ours[:3]), "3")}
	require.Equal(t, []Verdict{TooOld, TooOld, TooOld, NotBetter}, inOneRound(t, s, append(forks, ours[3:]...)...)[:4])
	for i, b := range forks {
		require.Equal(t, i == 3, has(t.Context(), s.c, b), i)
	}
	require.NotContains(t, inOneRound(t, s, run(tipOf(ours), 5, "more")...), undecided, "the anchor passes one in its own round")
}

func TestOrphansThatTheAnchorPassesAreDropped(t *testing.T) {
	ours, lost := run(genesis, 9, "ours"), run(genesis, 6, "lost")
	s := stepped(t, config(store.NewMemory()), slices.Concat(lost[2:4], lost[5:], ours[:7])...)
	require.True(t, has(t.Context(), s.c, lost[2]), "the anchor is block 2")
	inOneRound(t, s, ours[7])
	for i, want := range map[int]bool{2: false, 3: false, 5: true} {
		require.Equal(t, want, has(t.Context(), s.c, lost[i]), i)
	}
	require.Len(t, s.vol.orphans, 1)
}

func TestRollbackLosesAllAfterTheFirstBlockThatDoesNotFit(t *testing.T) {
	cfg, first := config(store.NewMemory()), after(genesis, "first")
	cfg.VolatileBytesMax, cfg.StagedBytesMax = 2000, 10_000
	huge := after(first.Header.Tip(), strings.Repeat(".", 2000))
	last, side := after(huge.Header.Tip(), "last"), after(huge.Header.Tip(), "side")
	rival := run(genesis, 4, "rival")
	cfg.CompareHeaders = byLength
	s := stepped(t, cfg, slices.Concat([]chain.Block{first, huge, last, side}, rival)...)
	for i, b := range []chain.Block{first, huge, last, side} {
		require.Equal(t, i == 0, has(t.Context(), s.c, b), i)
	}
	require.Equal(t, Stats{Moves: 4, Rollbacks: 1, Deepest: 3, Selected: 7, Evicted: 3}, query(t.Context(), s.c.Stats))
}

func TestRolledBackBlocksAreShownBeforeTheyLeaveTheStore(t *testing.T) {
	ours, rival := after(genesis, "ours"), run(genesis, 2, "rival")
	var s *selector[any]
	shown := false
	s = stepped(t, config(watchedStore{store.NewMemory(), func(ctx context.Context, _ *store.Batch) {
		if s != nil {
			_, shown = s.c.volatile.Load(ctx).Get(ours.Header.Hash())
			require.Equal(t, ours.Header.Tip(), query(ctx, s.c.Tip), "the switch is not stored yet")
		}
	}}), ours)
	require.Equal(t, []Verdict{Switched, Switched}, inOneRound(t, s, rival...))
	require.True(t, shown)
}

func TestVolatilePartForgetsAllAboutABlockThatLeaves(t *testing.T) {
	s, fork := stepped(t, stagingConfig(store.NewMemory()), run(genesis, 5, "ours")...), large(genesis, 6, "fork")
	for _, b := range fork[:4] {
		inOneRound(t, s, b)
	}
	shown, _ := s.c.volatile.Load(t.Context()).Get(fork[0].Header.Hash())
	require.Empty(t, shown.block.Body, "readers do not keep a staged body in memory")
	for _, b := range slices.Concat(fork[4:], run(tipOf(fork), 1, "next")) {
		inOneRound(t, s, b)
	}
	v := s.vol
	v.removeTree(v.kids[genesis.Point.Hash][0], func(*held[any]) {})
	require.Equal(t, []int{0, 0, 0, 0, 0, 0}, []int{v.bytes, v.headerBytes, int(v.staged), len(v.released), len(v.kids), v.leaves.Len()})
}

func TestSwitchLeavesAnEarlierSelectionAsItWas(t *testing.T) {
	ours := run(genesis, 3, "ours")
	s := stepped(t, config(store.NewMemory()), ours...)
	earlier := query(t.Context(), (&Chain[tallied]{s.c}).Selection)
	inOneRound(t, s, run(tipOf(ours[:2]), 2, "rival")...)
	state, _ := earlier.StateAt(ours[2].Point())
	require.Equal(t, stateAfter(ours), state)
	tip, _ := earlier.Lookup(ours[2].Header.Hash())
	require.Equal(t, tipOf(ours), tip)
}
