package chainsel

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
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

// heights is Longest with a reason that names both chains.
type heights struct{ Longest }

func (heights) Why(better, worse chain.Tip) string {
	return fmt.Sprint(better.BlockNo, " beats ", worse.BlockNo)
}

func TestReasonsNameTheBetterChainFirstOrTheVotes(t *testing.T) {
	ctx, cfg := t.Context(), votedConfig()
	cfg.Order = heights{}
	s := stepped(t, cfg, after(genesis, "first"))
	inOneRound(t, s, run(genesis, 3, "best")...)
	inOneRound(t, s, run(genesis, 2, "worse")...)
	s.final = genesis
	require.NoError(t, s.prefer(ctx, nil))
	require.Equal(t, "3 beats 1", query(ctx, s.c.Switches)[0].Why)
	require.Equal(t, "3 beats 2", query(ctx, s.c.Declined)[0].Why)
	require.Equal(t, whyDirected, query(ctx, s.c.Switches)[1].Why)
}

func TestAdoptionOfABatchCountsFromItsNewestBlock(t *testing.T) {
	cfg := config(slowStore())
	var adoptions []time.Duration
	cfg.Tracer = func(_ context.Context, e Event) { adoptions = append(adoptions, e.Adoption) }
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		for _, b := range counted(3) { // the last two arrive while the first is written
			_, err := c.AddBlock(ctx, b)
			require.NoError(t, err)
			pause(t, ctx)
		}
		require.NoError(t, env.Sleep(ctx, time.Minute))
	}))
	require.Equal(t, []time.Duration{time.Second, 2*time.Second - 2*time.Millisecond}, adoptions)
}
