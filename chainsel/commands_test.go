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
func slowStore() watchedStore {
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
		require.Equal(t, position{tipOf(voted), tipOf(voted[:2]), 0, stateAfter(voted)}, positionOf(ctx, c))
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

func TestPrunedBlockCannotBeFinalized(t *testing.T) {
	blocks := counted(3)
	open(t, begunAt(t, votedConfig(), blocks), func(ctx context.Context, c *Chain[tallied]) {
		require.ErrorIs(t, c.Finalize(ctx, blocks[1]), ErrConflict)
		require.Equal(t, tipOf(blocks), c.Oldest())
		require.Equal(t, tipOf(blocks), query(ctx, c.Base))
	})
}

func TestPreferredBlockHasNoTimeOfAdoption(t *testing.T) {
	open(t, votedConfig(), func(ctx context.Context, c *Chain[tallied]) {
		for _, name := range []string{"a", "b"} {
			require.NoError(t, c.Prefer(ctx, run(genesis, 1, name)))
		}
		require.Zero(t, query(ctx, c.Switches)[0].Adoption)
	})
}

func TestCommandThatWasCarriedOutSucceedsEvenIfTheChainEnds(t *testing.T) {
	c := stepped(t, votedConfig()).c
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		s.Go("prefer", func(ctx context.Context) error { return c.Prefer(ctx, nil) })
		return stm.Do(ctx, func(tx *stm.Tx) error {
			cmd := c.command.Get(tx)
			tx.Check(cmd != nil)
			cmd.done.Set(tx, true)
			c.ended.Set(tx, ErrClosed)
			return nil
		})
	}))
}
