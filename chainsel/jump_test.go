package chainsel

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// snapshotAfter returns the snapshot of the last of some blocks that start at the genesis.
func snapshotAfter(t *testing.T, blocks []chain.Block) chain.Snapshot {
	var state tallied
	for _, b := range blocks {
		var err error
		state, err = tally{}.Apply(state, b)
		require.NoError(t, err)
	}
	raw := slices.Concat(slices.Collect(encodeTallied(state))...)
	return chain.Snapshot{After: blocks[len(blocks)-1], Bytes: uint64(len(raw)), State: bytes.NewReader(raw)}
}

func TestRefusedJumpLeavesTheChainAsItWas(t *testing.T) {
	blocks, rival := counted(20), run(genesis, 20, "rival")
	cfg, _, _ := snapping(store.NewMemory())
	cfg.CheckHeader = func(h *chain.Header) error {
		if h.Tip() == tipOf(rival) {
			return errBad
		}
		return nil
	}
	otherBody, short := snapshotAfter(t, blocks), snapshotAfter(t, blocks)
	otherBody.After.Body = []byte("other")
	short.Bytes++
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, blocks[:8]...)
		for name, bad := range map[string]struct {
			snapshot chain.Snapshot
			want     error
		}{
			"no header":           {chain.Snapshot{}, ErrInvalid},
			"a refused header":    {snapshotAfter(t, rival), errBad},
			"another body":        {otherBody, ErrInvalid},
			"a short state":       {short, errBytes},
			"at the final height": {snapshotAfter(t, rival[:3]), ErrConflict},
		} {
			require.ErrorIs(t, c.Jump(ctx, bad.snapshot), bad.want, name)
			require.Equal(t, tipOf(blocks[:8]), query(ctx, c.Tip), name)
		}
		require.NoError(t, c.Jump(ctx, snapshotAfter(t, blocks)))
		require.Equal(t, 20, query(ctx, c.Selection).State.n)
	})
}

func TestJumpDoesNotUndoAFinalizedBlock(t *testing.T) {
	cfg, voted, rival := votedConfig(), run(genesis, 3, "voted"), run(genesis, 4, "rival")
	cfg.Encode, cfg.Decode = encodeTallied, decodeTallied
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, voted...)
		require.NoError(t, c.Finalize(ctx, voted[2]))
		require.ErrorIs(t, c.Jump(ctx, snapshotAfter(t, rival[:3])), ErrConflict)
	})
	require.ErrorIs(t, Jump(t.Context(), cfg, snapshotAfter(t, rival[:3])), ErrConflict)
	require.NoError(t, Jump(t.Context(), cfg, snapshotAfter(t, rival)))
}

func TestSnapshotsNeedDecode(t *testing.T) {
	cfg, blocks := config(store.NewMemory()), counted(2)
	require.ErrorIs(t, Begin(t.Context(), cfg, snapshotAfter(t, blocks)), errNoDecode)
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.Equal(t, errNoDecode, c.Jump(ctx, snapshotAfter(t, blocks)))
		require.Equal(t, Extended, add(t, ctx, c, blocks...).Verdict, "the chain goes on")
	})
}

func TestBlocksBelowAJumpAreDeletedInBoundedBatches(t *testing.T) {
	mem, largest := store.NewMemory(), 0
	cfg := config(watchedStore{mem, func(_ context.Context, b *store.Batch) { largest = max(largest, b.Len()) }})
	d, b := cfg.disk(), new(store.Batch)
	for n := range chain.BlockNo(pruneMax) {
		b.Put(d.Key('h', n), nil)
		b.Put(d.Key('b', n), nil)
	}
	require.NoError(t, applied(t.Context(), mem, b, store.Durable))
	require.NoError(t, deleteBelow(t.Context(), d, pruneMax))
	require.Empty(t, entries(t, mem))
	require.Equal(t, pruneMax, largest)
}

func TestTheEventOfAJumpHasBothTips(t *testing.T) {
	blocks := counted(20)
	cfg, traced, _ := snapping(store.NewMemory())
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, blocks[:8]...)
		require.NoError(t, c.Jump(ctx, snapshotAfter(t, blocks)))
	})
	require.Len(t, *traced, 1)
	require.Equal(t, Switch{From: tipOf(blocks[:8]), To: tipOf(blocks)}, (*traced)[0].Move)
}

func TestJumpLeavesNothingOfTheOldChain(t *testing.T) {
	ours, wanted := run(genesis, 5, "ours"), counted(4)
	cfg := compact(stagingConfig(store.NewMemory()))
	cfg.ExternalFinality, cfg.K, cfg.SnapshotEvery = true, 2, 2
	cfg.VolatileBytesMax = 5000
	staged := large(tipOf(ours[:3]), 1, "staged")[0]
	fresh := begunAt(t, votedConfig(), wanted).Store
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		for _, b := range ours[:3] {
			require.NoError(t, c.Finalize(ctx, b))
		}
		add(t, ctx, c, ours[3])
		f, err := c.NewFollower(ctx)
		require.NoError(t, err)
		require.True(t, query(ctx, func(tx *stm.Tx) bool {
			_, found := f.Intersect(tx, []chain.Point{ours[3].Point()})
			return found
		}))
		add(t, ctx, c, ours[4], staged)

		require.NoError(t, c.Jump(ctx, compactSnapshot(wanted)))
		at := tipOf(wanted)
		require.Equal(t, position{at, at, at.BlockNo, stateAfter(wanted)}, positionOf(ctx, c))
		require.Equal(t, []chain.Tip{at, at}, []chain.Tip{query(ctx, c.Base), query(ctx, c.Snapshot)})
		require.Equal(t, genesis, c.Oldest())
		require.False(t, has(ctx, c.db, staged))
		_, err = c.At(ctx, 3)
		require.ErrorIs(t, err, ErrNotFound)
		_ = stepError(ctx, f) // may roll back to below the snapshot
		require.ErrorIs(t, stepError(ctx, f), ErrPruned)
		require.Equal(t, entries(t, fresh.(*store.Memory)), entries(t, cfg.Store.(*store.Memory)))
		require.Equal(t, at.BlockNo, databaseOf(c).keeper.floor.Load(ctx))
	}))
}

func TestJumpWaitsForTheSnapshotThatIsBeingWritten(t *testing.T) {
	cfg, wanted := compact(savingEachBlock()), counted(9)
	delays := []time.Duration{time.Minute, 0}
	cfg.States = delayed{cfg.States.(shelf), func(ctx context.Context) error {
		delay := delays[0]
		delays = delays[1:]
		return env.Sleep(ctx, delay)
	}}
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		add(t, ctx, c, after(genesis, "old"))
		pause(t, ctx)
		require.NoError(t, c.Jump(ctx, compactSnapshot(wanted)))
		require.NoError(t, env.Sleep(ctx, time.Hour))
		require.Equal(t, tipOf(wanted), query(ctx, c.Snapshot))
	}))
	require.Equal(t, []int{9}, snapshotsOf(t, cfg.Store.(*store.Memory)))
}

func TestRefusedJumpDoesNotPreventTheLastSnapshot(t *testing.T) {
	for want, refused := range map[error]chain.Snapshot{ErrInvalid: {}, ErrConflict: compactSnapshot(counted(1))} {
		mem := stored(t, 7)
		open(t, compact(snapshotsAtEnd(mem)), func(ctx context.Context, c *Chain[tallied]) {
			require.ErrorIs(t, c.Jump(ctx, refused), want)
		})
		require.Equal(t, []int{7}, snapshotsOf(t, mem))
	}
}

func TestJumpShowsItsTipAndItsBaseTogether(t *testing.T) {
	var c *Chain[tallied]
	cfg := compact(config(watchedStore{stored(t, 2), func(ctx context.Context, _ *store.Batch) {
		require.LessOrEqual(t, query(ctx, c.Base).BlockNo, query(ctx, c.Tip).BlockNo)
	}}))
	s := stepped(t, cfg)
	c = &Chain[tallied]{s.c}
	require.NoError(t, s.jump(t.Context(), compactSnapshot(counted(4))))

	_, _, err := c.StateAt(t.Context(), 1)
	require.ErrorIs(t, err, ErrNotFound)
	f, err := c.NewFollower(t.Context())
	require.NoError(t, err)
	require.NotErrorIs(t, stepError(t.Context(), f), ErrPruned, "a new follower starts at the base")
}

func TestSweepAfterOpenSparesTheChunksOfAJump(t *testing.T) {
	st := slowStore()
	cfg, blocks := compact(config(st)), counted(2)
	for i := range uint32(3) {
		put(t, st.Store.(*store.Memory), cfg.disk().ChunkKey(1, i), []byte("left by a crash"))
	}
	require.NoError(t, simulate(cfg, func(ctx context.Context, _ *registry.Scope, c *Chain[tallied]) {
		pause(t, ctx)
		require.NoError(t, c.Jump(ctx, compactSnapshot(blocks)))
		require.NoError(t, env.Sleep(ctx, time.Minute))
	}))
	require.Equal(t, tipOf(blocks), stepped(t, cfg).sel.Tip())
}

func TestSnapshotThatWaitsForAJumpIsSkipped(t *testing.T) {
	cfg, wanted := compact(config(slowStore())), counted(9)
	require.NoError(t, simulate(cfg, func(ctx context.Context, s *registry.Scope, c *Chain[tallied]) {
		s.Go("jump", func(ctx context.Context) error { return c.Jump(ctx, compactSnapshot(wanted)) })
		pause(t, ctx)
		old := &snapshot[any]{tipOf(wanted[:1]), tallied{}, 1}
		require.NoError(t, databaseOf(c).keeper.keepUnlessPassed(ctx, old))
		require.Equal(t, tipOf(wanted), query(ctx, c.Snapshot))
	}))
}
