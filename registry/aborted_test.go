package registry_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// onManySchedules runs a test under several seeds, since the order of a cancellation and a result varies.
func onManySchedules(t *testing.T, test func(ctx context.Context)) {
	t.Helper()
	for seed := range uint64(30) {
		require.NoError(t, sim.Run(seed, func(ctx context.Context) error { test(ctx); return nil }).Err)
	}
}

func TestWaitDoesNotMatchAnotherTasksFailure(t *testing.T) {
	for _, failure := range []error{context.DeadlineExceeded, fmt.Errorf("%w: %w", errBoom, context.Canceled)} {
		onManySchedules(t, func(ctx context.Context) {
			var waited, cause error
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				s.Go("fetch", func(ctx context.Context) error { return errors.Join(env.Sleep(ctx, time.Second), failure) })
				return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
					waited, cause = env.Sleep(ctx, time.Hour), context.Cause(ctx)
					return cause
				})
			})
			assert.ErrorIs(t, waited, context.Canceled)
			assert.NotErrorIs(t, waited, failure)
			assert.NotErrorIs(t, cause, context.Canceled, "a failure would pass for a signal")
			assert.Equal(t, &registry.AbortedError{Failure: err}, cause)
			assert.EqualError(t, cause, "fetch: "+failure.Error())
		})
	}
}

func TestWaitReturnsTheFailureOfItsTask(t *testing.T) {
	onManySchedules(t, func(ctx context.Context) {
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			other := registry.Fork(s, "other", func(ctx context.Context) (int, error) { return 0, env.Sleep(ctx, time.Hour) })
			failing := registry.Fork(s, "failing", func(ctx context.Context) (int, error) {
				_ = env.Sleep(ctx, time.Second)
				return 7, errBoom
			})
			value, own := failing.Wait(ctx)
			assert.Equal(t, 7, value)
			assert.EqualError(t, own, "failing: "+errBoom.Error())
			assert.ErrorIs(t, own, errBoom)
			_, foreign := other.Wait(ctx)
			assert.ErrorIs(t, foreign, context.Canceled)
			assert.NotErrorIs(t, foreign, errBoom)
			return errors.Join(own, foreign)
		})
		assert.EqualError(t, err, "failing: "+errBoom.Error())
	})
}

// Tasks can get the failure itself from elsewhere, such as a Var, and return it in place of their wait's error.
func TestFailureOfTheOuterScopeIsAnEchoInTheInner(t *testing.T) {
	onManySchedules(t, func(ctx context.Context) {
		var inner error
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("nested", func(ctx context.Context) error {
				inner = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
					for range 3 {
						s.Go("reader", func(ctx context.Context) error { _ = env.Sleep(ctx, time.Hour); return errBoom })
					}
					return nil
				})
				return inner
			})
			_ = env.Sleep(ctx, time.Second)
			return errBoom
		})
		assert.EqualError(t, inner, "reader: "+errBoom.Error())
		assert.Equal(t, errBoom, err)
	})
}

func acquireClosedBy(t *testing.T, s *registry.Scope, close func()) *registry.Handle[int] {
	h, err := registry.Acquire(s, "file", func(context.Context) (int, error) { return 0, nil },
		func(context.Context, int) error { close(); return nil })
	assert.NoError(t, err)
	return h
}

func TestPanicInReleaseFailsTheOwnerOnce(t *testing.T) {
	type release = func(context.Context) error
	for name, use := range map[string]func(context.Context, release) error{
		"dropped":  func(ctx context.Context, f release) error { _ = f(ctx); return nil },
		"returned": func(ctx context.Context, f release) error { return fmt.Errorf("closing: %w", f(ctx)) },
		"joined":   func(ctx context.Context, f release) error { return errors.Join(errBoom, f(ctx)) },
		"nested": func(ctx context.Context, f release) error {
			return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error { return f(ctx) })
		},
	} {
		err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			h := acquireClosedBy(t, s, func() { panic("cannot flush") })
			s.Go("write", func(ctx context.Context) error { return use(ctx, h.Release) })
			return nil
		})
		require.ErrorAs(t, err, new(*registry.PanicError), name)
		require.Equal(t, 1, strings.Count(err.Error(), "cannot flush"), name)
		require.Equal(t, name == "joined", errors.Is(err, errBoom), name)
	}
}

func TestGoexitInReleaseIsReportedOnce(t *testing.T) {
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		s.Go("write", acquireClosedBy(t, s, runtime.Goexit).Release)
		return nil
	})
	require.EqualError(t, err, "write: "+registry.ErrGoexit.Error())
}

func TestStuckStopIsNoCleanStop(t *testing.T) {
	for name, c := range map[string]struct {
		option  registry.Option
		lingers time.Duration
	}{
		"grace":                           {registry.WithGrace(time.Minute), time.Hour},
		"ordered stop":                    {registry.WithOrderedStop(time.Minute), time.Hour},
		"ordered stop, ends in its grace": {registry.WithOrderedStop(time.Minute), time.Minute + time.Second/2},
	} {
		onManySchedules(t, func(ctx context.Context) {
			signal, cancel := env.WithCancel(ctx)
			err := registry.Run(signal, func(ctx context.Context, s *registry.Scope) error {
				err := s.Daemon(ctx, "writer", func(ctx context.Context, ready func()) error {
					ready()
					_ = env.Sleep(ctx, time.Hour)
					return env.Sleep(env.WithoutCancel(ctx), c.lingers)
				})
				cancel()
				return errors.Join(err, ctx.Err())
			}, c.option)
			assert.ErrorAs(t, err, new(*registry.StuckError), name)
			assert.NotErrorIs(t, err, context.Canceled, name)
			_ = env.Sleep(ctx, 2*time.Hour)
		})
	}
}
