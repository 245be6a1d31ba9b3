package event_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

type combinator func(ctx context.Context, spawn event.Spawn, tasks ...task) error

func errorOf[T any](_ T, err error) error { return err }

// eachCombinator runs test for All, Race and FirstN, in production and in simulations.
func eachCombinator(t *testing.T, test func(ctx context.Context, t *testing.T, run combinator)) {
	for name, run := range map[string]combinator{
		"All":  func(ctx context.Context, s event.Spawn, ts ...task) error { return errorOf(event.All(ctx, s, ts...)) },
		"Race": func(ctx context.Context, s event.Spawn, ts ...task) error { return errorOf(event.Race(ctx, s, ts...)) },
		"FirstN": func(ctx context.Context, s event.Spawn, ts ...task) error {
			return errorOf(event.FirstN(ctx, s, 1, ts...))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t.Context(), t, run) })
			for seed := range uint64(10) {
				require.NoError(t, sim.Run(seed, func(ctx context.Context) error { test(ctx, t, run); return nil }).Err)
			}
		})
	}
}

func sleeps(ctx context.Context) (int, error) { return 0, env.Sleep(ctx, time.Hour) }

func TestOwnerCancelledWhileTasksStart(t *testing.T) {
	eachCombinator(t, func(ctx context.Context, t *testing.T, run combinator) {
		for accepted := range 3 {
			owner, cancel := env.WithCancelCause(ctx)
			_ = registry.Run(owner, func(_ context.Context, s *registry.Scope) error {
				spawn := func(name string, f func(context.Context) error) {
					if accepted--; accepted < 0 {
						cancel(errBoom)
					}
					s.Go("renamed "+name, f)
				}
				require.ErrorIs(t, run(ctx, spawn, sleeps, sleeps, sleeps), errBoom)
				return nil
			})
		}
	})
}

func TestOwnerClosingWithoutCancellation(t *testing.T) {
	eachCombinator(t, func(ctx context.Context, t *testing.T, run combinator) {
		var got error
		_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			return s.Daemon(ctx, "flushes", func(own context.Context, ready func()) error {
				ready()
				_, _ = sleeps(own)
				got = run(ctx, s.Go, sleeps)
				return nil
			})
		})
		require.ErrorAs(t, got, new(*registry.ClosedError))
	})
}

func TestTasksSeeCallerAndOwner(t *testing.T) {
	type key string
	party := func(ctx context.Context, name string, limit time.Duration) (context.Context, context.CancelFunc) {
		return env.WithTimeout(context.WithValue(context.WithValue(ctx, key(name), true), key("both"), name), limit)
	}
	eachCombinator(t, func(ctx context.Context, t *testing.T, run combinator) {
		for _, limits := range [][2]time.Duration{{time.Second, time.Minute}, {time.Minute, time.Second}, {time.Second, time.Second}} {
			begin := env.Now(ctx)
			var saw []any
			observe := func(ctx context.Context) (int, error) {
				deadline, _ := ctx.Deadline()
				_, err := sleeps(ctx)
				saw = []any{ctx.Value(key("caller")), ctx.Value(key("owner")), ctx.Value(key("both")),
					registry.Path(ctx), deadline.Sub(begin), env.Since(ctx, begin), ctx.Err()}
				return 0, err
			}
			_ = registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
				caller, cancelCaller := party(ctx, "caller", limits[0])
				defer cancelCaller()
				owner, cancelOwner := party(ctx, "owner", limits[1])
				defer cancelOwner()
				return registry.Run(owner, func(_ context.Context, s *registry.Scope) error {
					require.ErrorIs(t, run(caller, s.Go, observe), context.DeadlineExceeded)
					return nil
				}, registry.WithName("owner"))
			})
			require.Equal(t, []any{true, true, "caller", "owner/task-0", time.Second, time.Second, context.DeadlineExceeded}, saw)
		}
	})
}

// slowToSpread is a context whose end takes a second to reach the contexts derived from it.
type slowToSpread struct{ context.Context }

// Value hides the wrapped context, so that package context calls AfterFunc.
func (slowToSpread) Value(any) any { return nil }

func (c slowToSpread) AfterFunc(f func()) (stop func() bool) {
	return context.AfterFunc(c.Context, func() { time.AfterFunc(time.Second, f) })
}

func TestTasksOfACallerThatHasEndedGetItsErrorAndHaveNotLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		caller, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var cause error
		require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			_, err := event.Race(slowToSpread{caller}, s.Go, func(ctx context.Context) (int, error) {
				<-ctx.Done()
				cause = context.Cause(ctx)
				return 0, nil
			})
			require.ErrorIs(t, err, context.DeadlineExceeded)
			return nil
		}))
		require.Equal(t, context.DeadlineExceeded, cause)
	})
}

func TestFirstNRejectsANegativeCount(t *testing.T) {
	require.ErrorContains(t, errorOf(event.FirstN(t.Context(), nil, -1, sleeps)), "-1 results")
}

func TestRefusedPumpsCloseTheirOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			q := queue.FIFO(1, queue.Wait[int]())
			_, open := <-event.Pump(s.Go, "out", q, nil)
			require.False(t, open)
			event.PumpInto(s.Go, "in", make(chan int), q, nil)
			require.ErrorIs(t, errorOf(prop.Recv(t.Context(), q)), prop.ErrClosed)
			return nil
		})
	})
}

func TestCancelledPumpsLeaveReadyValues(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errBoom)
	inline := func(_ string, f func(context.Context) error) { require.ErrorIs(t, f(ctx), errBoom) }
	q, c := queue.FIFO(4, queue.Wait[int]()), make(chan int, 1)
	c <- 1
	require.NoError(t, errorOf(prop.Send(ctx, q, 1)))
	event.PumpInto(inline, "in", c, q, nil)
	event.Pump(inline, "out", q, nil)
	held := stm.Peek(ctx, q.Len)
	require.Equal(t, 1, held)
	require.Len(t, c, 1)
}

// inCancelledScope calls f with a scope that refuses every task because of errBoom.
func inCancelledScope(ctx context.Context, f func(s *registry.Scope)) {
	ctx, cancel := env.WithCancelCause(ctx)
	_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		cancel(errBoom)
		f(s)
		return nil
	})
}

func TestOwnerRefusesAWrappedTask(t *testing.T) {
	eachCombinator(t, func(ctx context.Context, t *testing.T, run combinator) {
		inCancelledScope(ctx, func(s *registry.Scope) {
			wraps := func(_ string, f func(context.Context) error) {
				s.Go("traced", func(ctx context.Context) error { return f(ctx) })
			}
			forks := func(name string, f func(context.Context) error) {
				registry.Fork(s, name, func(ctx context.Context) (int, error) { return 0, f(ctx) })
			}
			for _, spawn := range []event.Spawn{wraps, forks} {
				require.ErrorIs(t, run(ctx, spawn, sleeps, sleeps), errBoom)
			}
		})
	})
}

func TestRefusalsOfOtherTasksDoNotCount(t *testing.T) {
	refuseOne := func(ctx context.Context) (int, error) {
		inCancelledScope(ctx, func(s *registry.Scope) { s.Go("other", func(context.Context) error { return nil }) })
		return 0, nil
	}
	eachCombinator(t, func(ctx context.Context, t *testing.T, run combinator) {
		inline := func(_ string, f func(context.Context) error) { _ = f(ctx) }
		require.NoError(t, run(ctx, inline, refuseOne, refuseOne))
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			return run(ctx, func(name string, f func(context.Context) error) {
				_, _ = registry.Fork(s, "elsewhere", refuseOne).Wait(ctx)
				s.Go(name, func(ctx context.Context) error { _, _ = sleeps(ctx); return f(ctx) })
			}, sleeps)
		}))
	})
}
