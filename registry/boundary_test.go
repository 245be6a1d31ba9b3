package registry_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

func TestClosedErrorCountsTheFurtherTasks(t *testing.T) {
	const text = `registry: scope "s" is closing: "a" was not started`
	require.EqualError(t, &registry.ClosedError{Scope: "s", Task: "a", Refused: 1}, text)
	require.EqualError(t, &registry.ClosedError{Scope: "s", Task: "a", Refused: 2}, text+", nor 1 more")
}

func TestMoveToTheOwnerKeepsTheOrderOfReleases(t *testing.T) {
	var released []string
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		acquire := func(name string) *registry.Handle[string] {
			h, err := registry.Acquire(s, name,
				func(context.Context) (string, error) { return name, nil },
				func(context.Context, string) error {
					released = append(released, name)
					return nil
				})
			require.NoError(t, err)
			return h
		}
		older := acquire("older")
		acquire("younger")
		return older.Move(s)
	}))
	require.Equal(t, []string{"younger", "older"}, released)
}

func TestOrderedStopNeedsAPositiveTimeout(t *testing.T) {
	require.Panics(t, func() { registry.WithOrderedStop(0) })
	require.Panics(t, func() { registry.WithOrderedStop(-1) })
	for want, option := range map[bool]registry.Option{true: registry.WithOrderedStop(1), false: registry.WithGrace(1)} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			require.NoError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				require.Equal(t, want, s.StopsInOrder())
				return nil
			}, option))
		})
	}
}

func TestSlowDaemonMayUseTheTimeThatItIsGiven(t *testing.T) {
	for name, option := range map[string]registry.Option{
		"grace":                registry.WithGrace(time.Hour),
		"ordered stop":         registry.WithOrderedStop(time.Hour),
		"endless ordered stop": registry.WithOrderedStop(math.MaxInt64),
	} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			var ended []string
			require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				return s.Daemon(ctx, "server", draining("server", time.Minute, &ended))
			}, option), name)
			require.Equal(t, []string{"server"}, ended, name)
		})
	}
}

func TestRestartLeavesItsWindowExactlyAtTheEnd(t *testing.T) {
	const window = time.Minute
	for secondFailure, wantStarts := range map[time.Duration]int{window - 1: 2, window: 3} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			began, starts := env.Now(ctx), 0
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				registry.Supervise(s, "daemon", registry.Restart{Max: 1, Window: window}, func(ctx context.Context) error {
					starts++
					switch starts {
					case 1:
						return errBoom
					case 2:
						return errors.Join(errBoom, env.Sleep(ctx, secondFailure-env.Since(ctx, began)))
					}
					return nil
				})
				return env.Sleep(ctx, time.Hour)
			})
			require.Equal(t, wantStarts, starts)
			require.Equal(t, secondFailure < window, errors.Is(err, errBoom))
		})
	}
}

func TestEndlessOrderedStopLeavesTimeForReleases(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		require.NoError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			_, err := registry.Acquire(s, "file",
				func(context.Context) (int, error) { return 0, nil },
				func(ctx context.Context, _ int) error { return env.Sleep(ctx, time.Minute) })
			return err
		}, registry.WithOrderedStop(math.MaxInt64)))
	})
}
