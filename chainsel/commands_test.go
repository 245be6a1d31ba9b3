package chainsel

import (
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

// slowStore takes a second of simulated time for each batch.
func slowStore() store.Store {
	return watchedStore{store.NewMemory(), func(ctx context.Context, _ *store.Batch) {
		_ = env.Sleep(ctx, time.Second) // Apply reports the end of ctx
	}}
}

func TestCommandsAndBlocksThatArriveDuringAWriteAreAllHandled(t *testing.T) {
	cfg, voted := votedConfig(), run(genesis, 4, "voted")
	cfg.Store = slowStore()
	fork := after(tipOf(voted[:2]), "fork")
	require.NoError(t, simulate(cfg, func(ctx context.Context, s *registry.Scope, c *Chain[tallied]) {
		add(t, ctx, c, voted[:3]...)
		_, err := c.AddBlock(ctx, voted[3])
		require.NoError(t, err)
		pause(t, ctx)
		_, err = c.AddBlock(ctx, fork)
		require.NoError(t, err)
		s.Go("execute", func(ctx context.Context) error { return c.Execute(ctx, fork.Header.Hash()) })
		pause(t, ctx)
		for _, b := range voted[:2] {
			s.Go("finalize", func(ctx context.Context) error { return c.Finalize(ctx, b) })
		}
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.Equal(t, position{tipOf(voted), tipOf(voted[:2]), stateAfter(voted)}, positionOf(ctx, c))
	}))
}

func TestStopFreesTheCallersOfCommands(t *testing.T) {
	cfg, b := votedConfig(), after(genesis, "a")
	cfg.Store = slowStore()
	var results []error
	require.ErrorIs(t, simulate(cfg, func(ctx context.Context, s *registry.Scope, c *Chain[tallied]) {
		for range 2 { // one is being carried out, and one waits for its turn
			s.Go("finalize", func(ctx context.Context) error {
				err := c.Finalize(env.WithoutCancel(ctx), b)
				results = append(results, err)
				return nil
			})
		}
		pause(t, ctx)
		s.Go("stop", func(context.Context) error { return errDone })
	}), errDone)
	require.Len(t, results, 2)
	for _, err := range results {
		require.ErrorIs(t, err, ErrClosed)
	}
}

func TestResultOfACommandIsVisibleWhenItReturns(t *testing.T) {
	cfg, blocks := votedConfig(), counted(2)
	s := stepped(t, cfg, blocks...)
	assign(t, s.c.command, &command{branch: blocks[:1], finalize: true, done: stm.NewVar(false)})
	require.NoError(t, s.obey(t.Context()))
	require.Equal(t, tipOf(blocks[:1]), query(t.Context(), s.c.Finalized))
}

func TestPreferLeavesItsArgumentAndTheFinalizedBlockAlone(t *testing.T) {
	cfg, blocks, checks := votedConfig(), counted(8), 0
	cfg.CheckHeader = func(*chain.Header) error {
		checks++
		return nil
	}
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		branch := slices.Clone(blocks)
		require.NoError(t, c.Prefer(ctx, branch))
		require.Equal(t, blocks, branch)
		require.NoError(t, c.Finalize(ctx, blocks[2]))
		require.NoError(t, c.Prefer(ctx, blocks[:2]))
		require.Equal(t, tipOf(blocks[:3]), query(ctx, c.Tip))
		require.Equal(t, len(blocks), checks, "selected blocks are not checked again")
	})
}

func TestRefusedBranchesMoveNothingAndStayWithinTheLimits(t *testing.T) {
	cfg, lost := votedConfig(), run(genesis, 5, "lost")
	cfg.VolatileMax = 2
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, after(genesis, "ours"), lost[1], lost[2])
		require.ErrorIs(t, c.Prefer(ctx, lost[3:]), ErrConflict)
		require.Zero(t, query(ctx, c.Stats).Rollbacks)
		held, _ := volatileSize(ctx, c)
		require.Equal(t, 2, held)

		bad := after(genesis, "bad")
		require.ErrorIs(t, c.Prefer(ctx, []chain.Block{bad}), errBad)
		require.ErrorIs(t, c.Execute(ctx, bad.Header.Hash()), errBad)
	})
}

func TestFirstStepOfPreferIncludesTheHeldPartOfTheFork(t *testing.T) {
	fork := run(genesis, 3, "a")
	for _, cfg := range rooms(blockBytes(fork[0]))[2] {
		cfg.CompareHeaders = byLength
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
			add(t, ctx, c, slices.Concat(run(genesis, 2, "b"), fork[:2])...)
			require.NoError(t, c.Prefer(ctx, fork[2:]))
			require.Equal(t, Switch{From: tipOf(run(genesis, 2, "b")), To: tipOf(fork[:2]), At: genesis.Point, Depth: 2, Added: 2},
				query(ctx, c.Switches)[0].Move)
			require.Equal(t, tipOf(fork), query(ctx, c.Tip))
		})
	}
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
		require.Equal(t, position{at, at, stateAfter(wanted)}, positionOf(ctx, c))
		require.Equal(t, []chain.Tip{at, at}, []chain.Tip{query(ctx, c.Base), query(ctx, c.Snapshot)})
		require.False(t, has(ctx, c.db, staged))
		_, err = c.At(ctx, 3)
		require.ErrorIs(t, err, ErrNotFound)
		require.True(t, query(ctx, func(tx *stm.Tx) bool {
			f.Next(tx) // rolls back to below the snapshot
			return f.Pruned(tx)
		}))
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

func TestPrunedBlockCannotBeFinalized(t *testing.T) {
	blocks := counted(3)
	open(t, begunAt(t, votedConfig(), blocks), func(ctx context.Context, c *Chain[tallied]) {
		require.ErrorIs(t, c.Finalize(ctx, blocks[1]), ErrConflict)
		require.Equal(t, tipOf(blocks), c.Oldest())
		require.Equal(t, tipOf(blocks), query(ctx, c.Base))
	})
}

func TestJumpShowsItsTipAndItsBaseTogether(t *testing.T) {
	var c *Chain[tallied]
	cfg := compact(config(watchedStore{stored(t, 2), func(ctx context.Context, _ *store.Batch) {
		require.LessOrEqual(t, query(ctx, c.Base).BlockNo, query(ctx, c.Tip).BlockNo)
	}}))
	s := stepped(t, cfg)
	c = &Chain[tallied]{s.c}
	require.NoError(t, s.jump(t.Context(), compactSnapshot(counted(4))))
}

func TestPreferredBlockHasNoTimeOfAdoption(t *testing.T) {
	open(t, votedConfig(), func(ctx context.Context, c *Chain[tallied]) {
		for _, name := range []string{"a", "b"} {
			require.NoError(t, c.Prefer(ctx, run(genesis, 1, name)))
		}
		require.Zero(t, query(ctx, c.Switches)[0].Adoption)
	})
}
