package chainsel

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// stagingConfig has memory for three blocks of large, and room in the store for twenty.
func stagingConfig(st store.Store) Config[tallied] {
	cfg := config(st)
	cfg.K, cfg.VolatileBytesMax, cfg.StagedBytesMax = 100, 35_000, 200_000
	return cfg
}

func large(t chain.Tip, n int, name string) []chain.Block {
	return run(t, n, name+strings.Repeat(".", 10_000))
}

func stagedIn(t *testing.T, cfg Config[tallied]) int {
	all, err := cfg.disk().AllStaged()
	require.NoError(t, err)
	return len(all)
}

func requireServed(t *testing.T, ctx context.Context, c *Chain[tallied], blocks []chain.Block) {
	for _, want := range blocks {
		got, err := c.Block(ctx, want.Header.Point())
		require.NoError(t, err)
		require.Equal(t, want.Body, got.Body)
	}
}

// recording keeps all batches. A crash leaves some prefix of them.
type recording struct {
	store.Store
	batches []*store.Batch
}

func (r *recording) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	r.batches = append(r.batches, b)
	return r.Store.Apply(ctx, b, d)
}

func TestSwitchToAStagedForkIsAtomic(t *testing.T) {
	ours, rival, st := large(genesis, 12, "ours"), large(genesis, 13, "rival"), &recording{Store: store.NewMemory()}
	cfg, before := stagingConfig(st), 0
	cfg.CompareHeaders = func(a, b *chain.Header) int { return int(a.BlockNo()) - int(b.BlockNo()) }
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, ours...)
		before = len(st.batches)
		for i, b := range rival[:12] {
			require.Equal(t, NotBetter, add(t, ctx, c, b).Verdict)
			require.LessOrEqual(t, i+1-stagedIn(t, cfg), 3, "bodies in memory")
		}
		requireServed(t, ctx, c, rival[:12])
		require.Equal(t, Switched, add(t, ctx, c, rival[12]).Verdict)
		requireServed(t, ctx, c, rival)
		require.Zero(t, stagedIn(t, cfg))
	})
	interrupted := 0
	for kept := before; kept <= len(st.batches); kept++ {
		cfg := stagingConfig(store.NewMemory())
		for _, b := range st.batches[:kept] {
			require.NoError(t, applied(t.Context(), cfg.Store, b, store.Durable))
		}
		staged := stagedIn(t, cfg)
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
			want := ours
			if query(ctx, c.Tip) != tipOf(ours) {
				want, interrupted = rival, interrupted+min(staged, 1)
			}
			require.Equal(t, Extended, add(t, ctx, c, after(tipOf(want), "next")).Verdict)
			require.Zero(t, stagedIn(t, cfg))
			requireServed(t, ctx, c, want)
		})
	}
	require.Positive(t, interrupted, "a crash between the switch and the move of its bodies")
}

func TestStagedBodiesAreBoundedAndDeleted(t *testing.T) {
	cfg, ours := stagingConfig(store.NewMemory()), run(genesis, 102, "ours")
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, ours[:50]...)
		require.Equal(t, Full, add(t, ctx, c, large(genesis, 24, "rival")...).Verdict)
		require.InDelta(t, 21, stagedIn(t, cfg), 2)
		add(t, ctx, c, ours[50:]...)
		require.Zero(t, stagedIn(t, cfg))
	})
}

func TestStagingHoldsAForkOfKBlocks(t *testing.T) {
	for _, k := range []int{100, 10_000, 29_000} {
		cfg := config(store.NewMemory())
		cfg.K, cfg.StagedBytesMax = k, 1
		require.NoError(t, cfg.complete())
		require.Greater(t, cfg.VolatileMax, k)
	}
	cfg := config(store.NewMemory())
	cfg.K, cfg.StagedBytesMax, cfg.VolatileBytesMax = 12_000, 1, 28<<20
	require.NoError(t, cfg.complete(), "the default leaves room for the configured bytes")
}

type countingLedger struct{ applied *int }

func (l countingLedger) Apply(s tallied, b chain.Block) (tallied, error) {
	*l.applied++
	return tally{}.Apply(s, b)
}

func TestExecuteAppliesAForkOnce(t *testing.T) {
	cfg, count := stagingConfig(store.NewMemory()), 0
	cfg.Ledger = countingLedger{&count}
	ours, rival := run(genesis, 8, "ours"), large(genesis, 9, "rival")
	bad := after(tipOf(rival[:5]), "bad")
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		height := func(b chain.Block) int {
			return query(ctx, func(tx *stm.Tx) int {
				s, applied := c.ForkState(tx, b.Header.Hash())
				require.Equal(t, s.n > 0, applied)
				return s.n
			})
		}
		add(t, ctx, c, slices.Concat(ours, rival[:5], []chain.Block{bad, rival[6]})...)
		require.Zero(t, height(rival[4]))
		require.NoError(t, c.Execute(ctx, rival[4].Header.Hash()))
		require.Equal(t, 5, height(rival[4]))
		require.ErrorIs(t, c.Execute(ctx, bad.Header.Hash()), errBad)
		require.ErrorIs(t, c.Execute(ctx, rival[5].Header.Hash()), ErrConflict)
		require.ErrorIs(t, c.Execute(ctx, rival[6].Header.Hash()), ErrConflict)
		require.Equal(t, tipOf(ours), query(ctx, c.Tip))
		require.Equal(t, tipOf(rival), add(t, ctx, c, rival...).Tip)
		require.Equal(t, len(ours)+len(rival)+1, count)
	})
}
