package event_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sync/event"
)

// takes returns a task that gives n and err after n seconds.
func takes(n int, err error) task {
	return func(ctx context.Context) (int, error) {
		if err := env.Sleep(ctx, time.Duration(n)*time.Second); err != nil {
			return 0, err
		}
		return n, err
	}
}

// inSimulatedScope runs body with several seeds.
func inSimulatedScope(t *testing.T, body func(ctx context.Context, s *registry.Scope) error) {
	for seed := range uint64(20) {
		require.NoError(t, sim.Run(seed, func(ctx context.Context) error { return registry.Run(ctx, body) }).Err)
	}
}

func TestContestsAreDecidedAsSoonAsTheyCanBe(t *testing.T) {
	inSimulatedScope(t, func(ctx context.Context, s *registry.Scope) error {
		last := env.Now(ctx)
		took := func() time.Duration {
			d := env.Since(ctx, last)
			last = env.Now(ctx)
			return d
		}
		v, err := event.Race(ctx, s.Go, takes(2, nil), takes(1, errBoom))
		require.Equal(t, []any{1, errBoom, time.Second}, []any{v, err, took()}, "Race")
		vs, err := event.All(ctx, s.Go, takes(2, nil), takes(1, errBoom))
		require.Equal(t, []any{[]int(nil), errBoom, time.Second}, []any{vs, err, took()}, "All")
		vs, err = event.FirstN(ctx, s.Go, 2, takes(9, nil), takes(3, nil), takes(1, errBoom), takes(2, nil))
		require.Equal(t, []any{[]int{2, 3}, nil, 3 * time.Second}, []any{vs, err, took()}, "FirstN")
		vs, err = event.FirstN(ctx, s.Go, 0, takes(1, errBoom))
		require.Equal(t, []any{[]int(nil), nil, time.Duration(0)}, []any{vs, err, took()}, "FirstN of none")
		_, err = event.FirstN(ctx, s.Go, 2, takes(1, nil))
		require.ErrorContains(t, err, "1 tasks, 2 results")
		_, err = event.WithTimeout(ctx, time.Second, takes(9, nil))
		require.Equal(t, []any{true, time.Second}, []any{err != nil, took()}, "WithTimeout")
		return nil
	})
}

func TestContextOfATaskEndsWithTheTask(t *testing.T) {
	inSimulatedScope(t, func(ctx context.Context, s *registry.Scope) error {
		var kept context.Context
		keep := func(ctx context.Context) (int, error) {
			kept = ctx
			return 0, nil
		}
		check := func(ctx context.Context) (int, error) {
			require.NoError(t, env.Sleep(ctx, time.Second))
			require.Equal(t, "task-1", registry.Path(ctx))
			require.Error(t, kept.Err())
			return 0, nil
		}
		for _, caller := range []context.Context{ctx, env.WithoutCancel(ctx)} {
			require.NoError(t, errorOf(event.All(caller, s.Go, keep, check)))
		}
		require.NoError(t, errorOf(event.WithTimeout(ctx, time.Hour, keep)))
		require.Error(t, kept.Err())
		return nil
	})
}

func TestResultAfterTheCallersEndDoesNotCount(t *testing.T) {
	caller, cancel := context.WithCancelCause(t.Context())
	inline := func(_ string, f func(context.Context) error) { require.NoError(t, f(t.Context())) }
	_, err := event.Race(caller, inline, func(context.Context) (int, error) {
		cancel(errBoom)
		return 1, nil
	})
	require.ErrorIs(t, err, errBoom)
}

func TestCrashedTaskCountsAsErrNoReturn(t *testing.T) {
	var got error
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		_, got = event.Race(t.Context(), s.Go, func(context.Context) (int, error) { panic(errBoom) })
		return nil
	})
	require.ErrorIs(t, err, errBoom)
	require.Equal(t, event.ErrNoReturn, got)
}
