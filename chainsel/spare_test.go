package chainsel

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// inTurn gives each block a round of its own, since the queue holds only one large block.
func inTurn(t *testing.T, s *selector[any], blocks []chain.Block) {
	for _, b := range blocks {
		inOneRound(t, s, b)
	}
}

func TestRivalsAndOrphansLeaveALargeForkItsRoom(t *testing.T) {
	ours, fork := run(genesis, 15, "ours"), large(genesis, 17, "fork")
	for name, parent := range map[string]func(i int) chain.Tip{
		"rivals that lose":               func(int) chain.Tip { return genesis },
		"rivals that are selected first": func(int) chain.Tip { return tipOf(ours) },
		"orphans":                        func(i int) chain.Tip { return after(genesis, fmt.Sprint(i)).Header.Tip() },
	} {
		cfg := stagingConfig(store.NewMemory())
		s := stepped(t, cfg, slices.Concat(ours, fork[:14])...)
		var flood []chain.Block
		for i := range 40 {
			flood = append(flood, large(parent(i), 1, fmt.Sprint(i))...)
		}
		slices.SortFunc(flood, func(a, b chain.Block) int { return Longest{}.Compare(a.Header.Tip(), b.Header.Tip()) })
		for _, b := range flood {
			inOneRound(t, s, b)
			require.LessOrEqual(t, len(s.vol.by), 14+3, name)
		}
		require.True(t, has(t.Context(), s.c, flood[38]), "%s: the oldest go first", name)
		inTurn(t, s, fork[14:])
		require.Equal(t, tipOf(fork), s.sel.Tip(), name)
	}
}

func TestTwoForksShareTheRoom(t *testing.T) {
	good, best := large(genesis, 9, "good"), large(genesis, 11, "best")
	s := stepped(t, stagingConfig(store.NewMemory()), run(genesis, 10, "ours")...)
	for i := range good {
		inOneRound(t, s, good[i])
		inOneRound(t, s, best[i])
	}
	require.Zero(t, s.stat.Evicted)
	inTurn(t, s, best[9:])
	require.Equal(t, tipOf(best), s.sel.Tip())
}

func TestRolledBackBlocksThatAForkExtendsAreNotSpare(t *testing.T) {
	cfg, first := stagingConfig(store.NewMemory()), large(genesis, 3, "first")
	cfg.CompareHeaders = byLength
	branch := large(tipOf(first[:2]), 1, "branch")
	s := stepped(t, cfg, slices.Concat(first, run(genesis, 4, "ours"), branch)...)
	for i := range 5 {
		inOneRound(t, s, large(genesis, 1, fmt.Sprint(i))...)
	}
	require.False(t, has(t.Context(), s.c, first[2]))
	require.EqualValues(t, 3, s.stat.Evicted, "that block, and two of the five rivals")
	rest := run(tipOf(branch), 2, "rest")
	inOneRound(t, s, rest...)
	require.Equal(t, tipOf(rest), s.sel.Tip())
}

func TestBlockAboveTheMemoryLimitExtendsTheChain(t *testing.T) {
	cfg, blocks := config(store.NewMemory()), large(genesis, 2, "a")
	cfg.VolatileBytesMax = 5000
	require.Equal(t, tipOf(blocks), stepped(t, cfg, blocks...).sel.Tip())
}

func TestRunOfOrphansGetsRoomUnlessOnlyCheckLinkCanJudgeIt(t *testing.T) {
	for checksLinks, kept := range map[bool]int{false: 10, true: 3} {
		cfg := stagingConfig(store.NewMemory())
		if checksLinks {
			cfg.CheckLink = func(_, _ *chain.Header, _ tallied) error { return nil }
		}
		require.Len(t, stepped(t, cfg, large(genesis, 11, "a")[1:]...).vol.by, kept)
	}
}

func TestForkThatFailsCheckLinkIsNeverStaged(t *testing.T) {
	cfg, cheap, honest := stagingConfig(store.NewMemory()), large(genesis, 10, "cheap"), large(genesis, 13, "honest")
	cfg.CheckLink = func(_, h *chain.Header, _ tallied) error {
		if h.Hash() == cheap[0].Header.Hash() {
			return errBad
		}
		return nil
	}
	sibling := after(tipOf(cheap[:2]), "sibling")
	s := stepped(t, cfg, slices.Concat(run(genesis, 12, "ours"), cheap[:2], []chain.Block{sibling})...)
	for _, b := range cheap[2:] {
		inOneRound(t, s, b)
		require.Zero(t, stagedIn(t, cfg))
	}
	require.EqualValues(t, 1, s.stat.Invalid)
	for _, b := range honest[:11] {
		inOneRound(t, s, b)
	}
	require.GreaterOrEqual(t, stagedIn(t, cfg), 8)
	inTurn(t, s, honest[11:])
	require.Equal(t, tipOf(honest), s.sel.Tip())
}
