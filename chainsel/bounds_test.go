package chainsel

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// stepped returns the selector of a chain whose tasks are not started, after a round for each block.
func stepped(t *testing.T, cfg Config[tallied], blocks ...chain.Block) *selector[any] {
	c, sel, err := newChain(t.Context(), eraseConfig(cfg))
	require.NoError(t, err)
	s := newSelector(c, sel)
	for _, b := range blocks {
		require.NoError(t, s.round(t.Context(), []*Added{newAdded(b, 0, stage{})}))
	}
	return s
}

func assign[T any](t *testing.T, v *stm.Var[T], value T) {
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		v.Set(tx, value)
		return nil
	}))
}

func TestExtremesOfTheConfig(t *testing.T) {
	const bytesMost = store.BatchBytesMax - operationBytes*(1+volatileDefault+1)
	for refused, change := range map[string][2]func(*Config[any]){ // the last that passes, and the first that fails
		"K is 0":                {func(c *Config[any]) { c.K = 1 }, func(c *Config[any]) { c.K = 0 }},
		"LogMax":                {func(c *Config[any]) { c.LogMax = countMax }, func(c *Config[any]) { c.LogMax++ }},
		"VolatileBytesMax is -": {func(c *Config[any]) { c.VolatileBytesMax = 1 }, func(c *Config[any]) { c.VolatileBytesMax = -1 }},
		"fits into one batch":   {func(c *Config[any]) { c.VolatileBytesMax = bytesMost }, func(c *Config[any]) { c.VolatileBytesMax++ }},
	} {
		cfg := eraseConfig(config(store.NewMemory()))
		cfg.K = 1
		change[0](&cfg)
		require.NoError(t, cfg.complete(), refused)
		change[1](&cfg)
		require.ErrorContains(t, cfg.complete(), refused)
	}
	for k, field := range map[int]string{countMax: "Config.VolatileBytesMax", countMax + 1: "Config.K"} {
		cfg := eraseConfig(config(store.NewMemory()))
		cfg.K = k
		require.ErrorContains(t, cfg.complete(), field)
	}
}

func TestLimitsThatFollowFromOthers(t *testing.T) {
	for _, c := range []struct{ k, volatileMax, wantVolatile, wantQueue int }{
		{5, 0, 8192, 512},
		{5000, 0, 10_000, 512},
		{5, 40, 40, 10},
		{5, 3, 3, 1},
	} {
		cfg := eraseConfig(config(store.NewMemory()))
		cfg.K, cfg.VolatileMax, cfg.StagedBytesMax = c.k, c.volatileMax, 1
		require.NoError(t, cfg.complete())
		require.Equal(t, c.wantVolatile, cfg.VolatileMax)
		require.Equal(t, c.wantQueue, cfg.QueueMax)
	}
}

func TestQueueFillsToItsLastByte(t *testing.T) {
	blocks := run(genesis, 2, "a")
	q, _, ok := queue{}.with(blocks[0], 9, 1)
	require.True(t, ok, "a block that is larger than the queue waits alone")
	both := blockBytes(blocks[0]) + blockBytes(blocks[1])
	for bytesMax, want := range map[int]bool{both: true, both - 1: false} {
		_, _, ok := q.with(blocks[1], 9, bytesMax)
		require.Equal(t, want, ok)
	}
}

func TestKnownAndOldBlocksAreNotAdmitted(t *testing.T) {
	ours := run(genesis, 8, "ours") // the anchor is block 3
	held, old := after(tipOf(ours[:3]), "held"), after(tipOf(ours[:2]), "old")
	s := stepped(t, config(store.NewMemory()), append(ours, held)...)
	for _, b := range []chain.Block{ours[5], held, old} {
		require.Empty(t, s.admit(b))
		require.Equal(t, blockBytes(held), s.vol.bytes)
	}
	require.Equal(t, TooOld, s.result(old).Verdict)

	a, err := s.c.AddBlock(t.Context(), old)
	require.NoError(t, err)
	require.Equal(t, TooOld, a.stage.Load(t.Context()).result.Verdict, "without waiting for the selection task")
}

// rooms are configurations whose volatile part holds two blocks of a size, or just fails to.
func rooms(size int) map[int][]Config[tallied] {
	limited := func(blocks, bytes int) Config[tallied] {
		cfg := votedConfig()
		cfg.VolatileMax, cfg.VolatileBytesMax = blocks, bytes
		return cfg
	}
	return map[int][]Config[tallied]{
		2: {limited(2, 0), limited(0, 2*size)},
		1: {limited(1, 0), limited(0, 2*size-1)},
	}
}

func TestStepsAndRollbacksFillTheVolatilePart(t *testing.T) {
	blocks := run(genesis, 4, "a")
	for fitting, configs := range rooms(blockBytes(blocks[0])) {
		for _, cfg := range configs {
			open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
				for range 2 { // the second time there is nothing to do
					require.NoError(t, c.Prefer(ctx, blocks))
					require.EqualValues(t, len(blocks)/fitting, query(ctx, c.Stats).Moves)
				}
				require.NoError(t, c.Prefer(ctx, nil))
				for i, b := range blocks {
					require.Equal(t, i < fitting, query(ctx, func(tx *stm.Tx) bool { return c.Has(tx, b.Header.Hash()) }))
				}
			})
			require.Zero(t, stagedIn(t, cfg))
		}
	}
}

func TestPreferExtendsByABlockLargerThanTheVolatilePart(t *testing.T) {
	cfg, blocks := votedConfig(), run(genesis, 2, "a")
	cfg.VolatileBytesMax = 1
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.NoError(t, c.Prefer(ctx, blocks[:1]))
		require.NoError(t, c.Prefer(ctx, blocks[1:]))
		require.Zero(t, query(ctx, c.Stats).Rollbacks)
	})
}

func TestFinalizingOrExecutingASelectedBlockMovesNothing(t *testing.T) {
	cfg, blocks := votedConfig(), run(genesis, 4, "a")
	st := &recording{Store: cfg.Store}
	cfg.Store = st
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, blocks...)
		require.NoError(t, c.Prefer(ctx, blocks[:2]))
		written := len(st.batches)
		for range 2 {
			require.NoError(t, c.Execute(ctx, blocks[1].Header.Hash()))
			require.NoError(t, c.Finalize(ctx, blocks[1]))
			require.Equal(t, tipOf(blocks[:2]), query(ctx, c.Tip))
			require.Len(t, st.batches, written+1)
		}
	})
}

func TestHeadersOfAStagedForkMayFillTheMemory(t *testing.T) {
	ours, rival := run(genesis, 2, "a"), after(genesis, "rival")
	for missing, want := range []Verdict{NotBetter, Full} {
		cfg := config(store.NewMemory())
		stepped(t, cfg, ours...)
		cfg.VolatileBytesMax, cfg.StagedBytesMax = len(rival.Header.Bytes())-missing, 100
		require.Equal(t, want, stepped(t, cfg, rival).result(rival).Verdict)
	}
}

func TestForkIsEvictedDownToItsFirstBlock(t *testing.T) {
	cfg, fork := config(store.NewMemory()), run(genesis, 2, "fork")
	cfg.VolatileMax = 2
	later := []chain.Block{after(genesis, "b"), after(genesis, "c")}
	s := stepped(t, cfg, slices.Concat(run(genesis, 4, "ours"), fork, later)...)
	require.NotContains(t, s.vol.by, fork[0].Header.Hash())
	require.Contains(t, s.vol.by, later[0].Header.Hash())
}

func TestBatchOfBodiesEndsOnceItIsFull(t *testing.T) {
	var empty store.Batch
	empty.Put([]byte("k"), nil)
	value := make([]byte, stagingBatchBytes/4-empty.SizeBytes())
	for count, want := range map[int]int{4: 1, 5: 2} {
		st := &recording{Store: forgetful{store.NewMemory()}}
		require.NoError(t, inBatches(t.Context(), st, count, func(b *store.Batch, _ int) error {
			b.PutShared([]byte("k"), value)
			return b.Err()
		}))
		require.Len(t, st.batches, want)
	}
}

func byLength(a, b *chain.Header) int { return int(a.BlockNo()) - int(b.BlockNo()) }

func TestSwitchesAreReported(t *testing.T) {
	cfg, ours := config(store.NewMemory()), run(genesis, 3, "ours")
	cfg.CompareHeaders = byLength
	deep := run(tipOf(ours[:1]), 3, "deep")
	shallow := run(tipOf(deep[:2]), 2, "shallow")
	s := stepped(t, cfg, slices.Concat(ours, deep, shallow)...)
	require.Equal(t, 2, s.stat.Deepest)
	require.Equal(t, Extended, s.result(deep[1]).Verdict, "both chains hold it")
	require.Equal(t, Switched, s.result(shallow[0]).Verdict)
	require.Regexp(t, "2 added$", s.switches.all()[1].String(), "CompareHeaders gives no reason")
	require.Equal(t, "dropped, verdict 10", fmt.Sprintf("%v, %v", Dropped, Dropped+1))
}

func TestEqualChainIsNotBetter(t *testing.T) {
	cfg := config(store.NewMemory())
	cfg.CompareHeaders = byLength
	blocks, empty := run(genesis, 2, "a"), chain.NewFragment(genesis)
	short, err := empty.Append(blocks[0].Header)
	require.NoError(t, err)
	long, err := short.Append(blocks[1].Header)
	require.NoError(t, err)
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.NoError(t, c.CheckHeader(blocks[0].Header))
		require.Equal(t, NotBetter, add(t, ctx, c, blocks[0], after(genesis, "rival")).Verdict)
		require.True(t, c.BetterChain(chain.NewFragment(tipOf(blocks)), short), "the tips count, not the fragments' lengths")
		for i, a := range []chain.Fragment{empty, short, long} {
			for j, b := range []chain.Fragment{empty, short, long} {
				require.Equal(t, i > j, c.BetterChain(a, b), "%d against %d blocks", i, j)
			}
		}
	})
}
