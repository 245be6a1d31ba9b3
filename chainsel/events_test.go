package chainsel

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// The kinds are labels of metrics.
func TestEachVerdictHasItsKind(t *testing.T) {
	for v, want := range map[Verdict]string{
		0: "undecided", Extended: "extended", Switched: "switched", NotBetter: "not better", Waiting: "waiting",
		TooOld: "too old", TooFar: "too far", Full: "full", Invalid: "invalid", Dropped: "dropped",
	} {
		require.Equal(t, want, Event{Verdict: v}.Kind())
		require.Equal(t, v == Extended || v == Switched, Result{Verdict: v}.Selected())
	}
}

func TestEventNamesItsBlocksAndItsReason(t *testing.T) {
	a, b := tipOf(counted(1)), tipOf(counted(2))
	move := Switch{From: a, To: b, At: genesis.Point, Depth: 1, Added: 2}
	for want, e := range map[string]Event{
		fmt.Sprintf("extended by 2 to %v", b):                                                    {Verdict: Extended, Move: move},
		fmt.Sprintf("switched from %v to %v: 1 blocks back to %v, 2 added", a, b, genesis.Point): {Verdict: Switched, Move: move},
		fmt.Sprintf("chainsel: invalid block: %v: bad body", a):                                  {Verdict: Invalid, Err: &InvalidError{a, errBad}},
		fmt.Sprintf("block %v: full (no room); selection %v", a, b):                              {Verdict: Full, Block: a, Tip: b, Why: "no room"},
	} {
		require.Equal(t, want, e.String())
	}
}

func TestLongestBreaksTiesByHashAndThenBySlot(t *testing.T) {
	tip := func(n chain.BlockNo, hash byte, slot chain.Slot) chain.Tip {
		return chain.Tip{BlockNo: n, Point: chain.Point{Hash: chain.Hash{hash}, Slot: slot}}
	}
	worse := tip(1, 1, 1)
	for why, better := range map[string]chain.Tip{
		"more blocks":                             tip(2, 2, 2),
		"as many blocks, smaller hash":            tip(1, 0, 2),
		"as many blocks, same hash, smaller slot": tip(1, 1, 0),
	} {
		require.Positive(t, Longest{}.Compare(better, worse), why)
		require.Negative(t, Longest{}.Compare(worse, better), why)
		require.Equal(t, why, Longest{}.Why(better, worse))
	}
}

func TestEventsAndResultsNameTheSelectedTipOnceItIsVisible(t *testing.T) {
	ctx, cfg, ours := t.Context(), config(store.NewMemory()), run(genesis, 3, "ours")
	var s *selector[any]
	cfg.Tracer = func(ctx context.Context, e Event) {
		require.Equal(t, query(ctx, s.c.Tip), e.Tip)
		_, remembered := s.c.invalid.Load(ctx).Get(e.Block.Point.Hash)
		require.Equal(t, e.Verdict == Invalid, remembered)
	}
	s = stepped(t, cfg)
	inOneRound(t, s, ours...)
	side, far := after(genesis, "side"), orphan(9, "far")
	inOneRound(t, s, side, far, after(tipOf(ours), "bad"))
	for _, known := range []chain.Block{ours[0], side, far} {
		added, err := s.c.AddBlock(ctx, known)
		require.NoError(t, err)
		require.Equal(t, tipOf(ours), added.stage.Load(ctx).result.Tip)
	}
}
