package registry_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// waitOften blocks under ctx until its waits no longer select on ctx.Done. It needs a synctest bubble.
func waitOften(t *testing.T, ctx context.Context) {
	v := stm.NewVar(0)
	for i := 1; i <= 100; i++ {
		time.AfterFunc(time.Millisecond, func() { setInt(v, i) })
		require.NoError(t, awaitInt(ctx, v, i))
	}
}

func setInt(v *stm.Var[int], n int) {
	stm.Commit(context.Background(), func(tx *stm.Tx) { v.Set(tx, n) })
}

func awaitInt(ctx context.Context, v *stm.Var[int], n int) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if v.Get(tx) != n {
			return stm.ErrRetry
		}
		return nil
	})
}

func awaitEnd(ctx context.Context) error { return awaitInt(ctx, stm.NewVar(0), 1) }

// A wait that missed the end of its context would be reported by synctest as a deadlock.
func TestFrequentWaitsEndWithTheirContext(t *testing.T) {
	type work = func(context.Context) error
	starters := map[string]func(context.Context, *registry.Scope, work) error{
		"body": func(ctx context.Context, _ *registry.Scope, f work) error { return f(ctx) },
		"task": func(_ context.Context, s *registry.Scope, f work) error { s.Go("task", f); return nil },
		"task that shares the body's waker": func(ctx context.Context, s *registry.Scope, f work) error {
			waitOften(t, ctx)
			s.Go("task", f)
			return nil
		},
		"fork": func(_ context.Context, s *registry.Scope, f work) error {
			registry.Fork(s, "fork", func(ctx context.Context) (int, error) { return 0, f(ctx) })
			return nil
		},
		"daemon": func(ctx context.Context, s *registry.Scope, f work) error {
			return errors.Join(s.Daemon(ctx, "daemon", func(ctx context.Context, ready func()) error { ready(); return f(ctx) }), awaitEnd(ctx))
		},
	}
	for name, start := range starters {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cause := errors.New("enough")
				ctx, cancel := context.WithCancelCause(t.Context())
				time.AfterFunc(time.Minute, func() { cancel(cause) })
				var sharing [3]error
				_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					return start(ctx, s, func(ctx context.Context) error {
						waitOften(t, ctx)
						derived, stop := context.WithTimeout(ctx, time.Second)
						defer stop()
						require.ErrorIs(t, awaitEnd(derived), context.DeadlineExceeded)
						var wg sync.WaitGroup
						for i := range sharing {
							wg.Go(func() { sharing[i] = awaitEnd(ctx) })
						}
						wg.Wait()
						return nil
					})
				})
				for _, err := range sharing {
					require.ErrorIs(t, err, cause)
				}
			})
		})
	}
}

func TestWaitOutlivesTheTaskWhoseContextItUses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 2)
		linger := func(ctx context.Context) error {
			waitOften(t, ctx)
			go func() { ended <- awaitEnd(ctx) }()
			synctest.Wait()
			return nil
		}
		require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			s.Go("task", linger)
			require.NoError(t, env.Sleep(ctx, time.Minute))
			require.Empty(t, ended, "the task has ended, and its context has not")
			return linger(ctx)
		}))
		require.ErrorIs(t, <-ended, context.Canceled)
		require.ErrorIs(t, <-ended, context.Canceled)
	})
}

func TestCancellationRacesWithFrequentWaits(t *testing.T) {
	for rounds := range 300 {
		ctx, cancel := context.WithCancel(t.Context())
		turn := stm.NewVar(0)
		err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for first := range 2 {
				s.Go("player", func(ctx context.Context) error {
					for i := first; ; i += 2 {
						if err := awaitInt(ctx, turn, i); err != nil {
							return err
						}
						setInt(turn, i+1)
						if i == rounds/2 {
							cancel()
							return nil
						}
					}
				})
			}
			return nil
		})
		cancel()
		require.ErrorIs(t, err, context.Canceled)
	}
}
