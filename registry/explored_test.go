package registry_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/explore"
)

type handleUse = func(ctx context.Context, s *registry.Scope, h *registry.Handle[*opened]) error

// exploreUses explores a scope with two resources and a task for each use of the older. It counts the runs
// by their outcome, and the conflicts that were tried in both orders.
func exploreUses(t *testing.T, uses ...handleUse) (passed, failed, races int) {
	count := func(r *sim.Report) error {
		if r.Err == nil {
			passed++
		} else {
			failed++
		}
		return nil
	}
	result, err := explore.All(func(ctx context.Context) error {
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			h, err := acquire(s, "file")
			require.NoError(t, holdUntilClosed(s, doNothing, doNothing))
			for _, use := range uses {
				s.Go("user", func(ctx context.Context) error { return use(ctx, s, h) })
			}
			return err
		})
	}, explore.Config{RunsMax: 1000, OnRun: count})
	require.NoError(t, err)
	require.True(t, result.Complete)
	return passed, failed, result.Races
}

func readHandle(_ context.Context, _ *registry.Scope, h *registry.Handle[*opened]) error {
	h.Value()
	return nil
}

func TestExplorationTriesAUseBeforeAndAfterARelease(t *testing.T) {
	release := func(ctx context.Context, _ *registry.Scope, h *registry.Handle[*opened]) error { return h.Release(ctx) }
	move := func(_ context.Context, s *registry.Scope, h *registry.Handle[*opened]) error { return h.Move(s) }
	lend := func(ctx context.Context, outer *registry.Scope, _ *registry.Handle[*opened]) error {
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			h, err := acquire(s, "short-lived")
			s.Go("lender", func(context.Context) error {
				outer.Go("borrower", func(ctx context.Context) error { return readHandle(ctx, outer, h) })
				return nil
			})
			return err
		})
	}
	for name, uses := range map[string][]handleUse{
		"Value and Release": {readHandle, release},
		"Move and Release":  {move, release},
		"Value and closing": {lend},
	} {
		passed, failed, _ := exploreUses(t, uses...)
		require.Positive(t, passed, name)
		require.Positive(t, failed, name)
	}
}

func TestTasksThatAResourceOutlivesDoNotRaceWithItsClosing(t *testing.T) {
	nested := func(ctx context.Context, _ *registry.Scope, h *registry.Handle[*opened]) error {
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("nested", func(ctx context.Context) error { return readHandle(ctx, s, h) })
			return nil
		})
	}
	_, failed, races := exploreUses(t, readHandle, readHandle, nested, nested)
	require.Zero(t, failed)
	require.Zero(t, races)
}
