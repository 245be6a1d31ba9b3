package chainsel

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/store"
)

func votedConfig() Config[tallied] {
	cfg := config(store.NewMemory())
	cfg.ExternalFinality = true
	return cfg
}

func TestPreferSelectsAnyValidBranch(t *testing.T) {
	long, short := run(genesis, 7, "long"), run(genesis, 2, "short")
	for _, room := range []int{0, 2} {
		cfg := votedConfig()
		cfg.VolatileMax = room
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
			for _, branch := range [][]chain.Block{long, short, nil, long[:4], long[:2]} {
				require.NoError(t, c.Prefer(ctx, branch))
				n := min(len(branch), cfg.K)
				require.Equal(t, n, query(ctx, c.Selection).State.n)
				require.True(t, n == 0 || query(ctx, c.Tip) == tipOf(branch[:n]))
			}
			require.Equal(t, whyDirected, query(ctx, c.Switches)[0].Why)
			require.ErrorIs(t, c.Prefer(ctx, []chain.Block{short[0], after(tipOf(short[:1]), "bad")}), errBad)
			require.ErrorIs(t, c.Prefer(ctx, []chain.Block{short[0], long[1]}), chain.ErrNotNext)
			require.ErrorIs(t, c.Prefer(ctx, run(genesis, 2, "orphan")[1:]), ErrConflict)
			require.ErrorIs(t, c.Prefer(ctx, []chain.Block{{}}), ErrInvalid)
		})
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) { require.Equal(t, tipOf(long[:2]), query(ctx, c.Tip)) })
	}
	open(t, config(store.NewMemory()), func(ctx context.Context, c *Chain[tallied]) {
		require.ErrorIs(t, c.Prefer(ctx, short), errors.ErrUnsupported)
	})
}

func TestFinalizeOutlastsARestartAndBoundsTheChain(t *testing.T) {
	cfg, rival, voted := votedConfig(), run(genesis, 6, "rival"), run(genesis, 8, "voted")
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, TooFar, add(t, ctx, c, rival...).Verdict)
		require.Equal(t, NotBetter, add(t, ctx, c, voted[:3]...).Verdict)
		require.NoError(t, c.Finalize(ctx, voted[0]))
		require.Equal(t, tipOf(voted[:3]), query(ctx, c.Tip))
		_, err := c.Block(ctx, rival[0].Header.Point())
		require.NoError(t, err, "a mempool needs the transactions of rolled-back blocks")
		require.Equal(t, NotBetter, add(t, ctx, c, rival[5]).Verdict)
		require.ErrorIs(t, c.Prefer(ctx, rival[:1]), ErrConflict)
		require.ErrorIs(t, c.Finalize(ctx, rival[3]), ErrConflict)
	})
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, tipOf(voted[:1]), query(ctx, c.Finalized))
		require.Equal(t, tipOf(voted[:3]), add(t, ctx, c, rival...).Tip)
		require.ErrorIs(t, c.Prefer(ctx, rival), ErrConflict)
		require.ErrorIs(t, c.Finalize(ctx, rival[0]), ErrConflict)
		require.ErrorIs(t, c.Finalize(ctx, voted[7]), ErrLimit)
		require.NoError(t, c.Finalize(ctx, voted[0]))
		require.Equal(t, tipOf(voted[:6]), add(t, ctx, c, voted...).Tip)
	})
	cfg.K = 4
	_, _, err := newChain(t.Context(), cfg)
	require.ErrorContains(t, err, "K is 4, but 5 stored blocks are not final")
}

func TestNoOperationLeavesTheFinalizedChain(t *testing.T) {
	r, cfg := rand.New(rand.NewPCG(1, 2)), votedConfig()
	tips, final, tip := []chain.Tip{genesis}, genesis, genesis
	for range 20 {
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
			require.Equal(t, tip, query(ctx, c.Tip))
			for range 20 {
				from := append(slices.Clone(tips[max(0, len(tips)-6):]), final)
				branch := run(from[r.IntN(len(from))], 1+r.IntN(3), string(rune('A'+len(tips))))
				switch op := r.IntN(4); {
				case op == 0 && c.Finalize(ctx, branch[0]) == nil:
					final = tipOf(branch[:1])
				case op == 1 && c.Prefer(ctx, branch) == nil:
				default:
					add(t, ctx, c, branch...)
				}
				sel := query(ctx, c.Selection)
				_, holds := sel.Lookup(final.Point.Hash)
				require.True(t, holds)
				require.Equal(t, final, query(ctx, c.Finalized))
				require.EqualValues(t, sel.Tip().BlockNo, sel.State.n)
				tips, tip = append(tips, tipOf(branch)), sel.Tip()
			}
		})
	}
	require.Greater(t, int(final.BlockNo), 20)
}

func TestRivalOfAFinalizedBlockIsTooOld(t *testing.T) {
	voted := run(genesis, 2, "voted")
	open(t, votedConfig(), func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, voted...)
		require.NoError(t, c.Finalize(ctx, voted[1]))
		require.Equal(t, TooOld, add(t, ctx, c, after(tipOf(voted[:1]), "rival")).Verdict)
	})
}

func TestPreferDoesNotApplyAnInvalidBlockAgain(t *testing.T) {
	open(t, votedConfig(), func(ctx context.Context, c *Chain[tallied]) {
		for range 2 {
			require.ErrorIs(t, c.Prefer(ctx, run(genesis, 2, "bad")), errBad)
			require.EqualValues(t, 1, query(ctx, c.Stats).Invalid)
		}
	})
}

func TestFinalizedBlockMustBeOnTheStoredChain(t *testing.T) {
	renumbered := chain.Tip{BlockNo: 1, Point: tipOf(run(genesis, 2, "a")).Point}
	for _, final := range []chain.Tip{tipOf(run(genesis, 2, "rival")), renumbered} {
		cfg, b := votedConfig(), new(store.Batch)
		cfg.Store = stored(t, 3)
		cfg.disk().Finalize(b, final)
		require.NoError(t, applied(t.Context(), cfg.Store, b, store.Durable))
		_, err := reopen(cfg)
		require.ErrorIs(t, err, disk.ErrCorrupt)
		require.ErrorContains(t, err, "is not on the chain")
	}
}
