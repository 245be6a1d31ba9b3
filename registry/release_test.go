package registry_test

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

func TestHandleIsGoneOnceItsReleaseHasBegun(t *testing.T) {
	var h *registry.Handle[int]
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, outer *registry.Scope) error {
		return registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) (err error) {
			h, err = registry.Acquire(s, "file", func(context.Context) (int, error) { return 0, nil },
				func(ctx context.Context, _ int) error {
					mustPanic[*registry.UseError](t, func() { h.Value() })
					require.ErrorIs(t, h.Move(outer), registry.ErrReleased)
					return nil
				})
			return err
		})
	}))
}

func TestReleaseHasTheValuesOfItsScopeAndTheWholeGrace(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		require.NoError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			release := func(ctx context.Context) error {
				deadline, _ := ctx.Deadline()
				require.Equal(t, time.Minute, deadline.Sub(env.Now(ctx)))
				require.Equal(t, "root", registry.Path(ctx))
				return env.Sleep(ctx, time.Second)
			}
			require.NoError(t, holdUntilClosed(s, doNothing, release))
			return holdUntilClosed(s, doNothing, release)
		}, registry.WithName("root"), registry.WithGrace(time.Minute)))
	})
}

func TestClosingWaitsForAReleaseThatAnotherTaskHasBegun(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			var h history
			require.NoError(t, registry.Run(ctx, func(ctx context.Context, outer *registry.Scope) error {
				return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					require.NoError(t, holdUntilClosed(s, doNothing, h.closes("older", nil)))
					slow, err := registry.Acquire(s, "slow", func(context.Context) (int, error) { return 0, nil },
						func(ctx context.Context, _ int) error {
							defer h.add("slow")
							return env.Sleep(ctx, time.Hour)
						})
					require.NoError(t, err)
					outer.Go("releasing", slow.Release)
					outer.Go("observer", func(ctx context.Context) error {
						require.NoError(t, env.Sleep(ctx, time.Minute))
						outer.Go("second", slow.Release)
						require.NoError(t, env.Sleep(ctx, time.Minute))
						require.Contains(t, registry.Dump(outer).String(), "task second  waits for slow.released")
						return nil
					})
					require.NoError(t, env.Sleep(ctx, time.Second))
					if stopped {
						s.Stop()
					}
					return nil
				})
			}))
			require.Equal(t, "slow older", h.String())
		})
	}
}

func TestRefusedResourceLeavesTheStackAsItIs(t *testing.T) {
	var h history
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		require.NoError(t, holdUntilClosed(s, doNothing, h.closes("held", nil)))
		stop := func(context.Context) error {
			s.Stop()
			return nil
		}
		return holdUntilClosed(s, stop, h.closes("refused", nil))
	}))
	require.Equal(t, "refused held", h.String())
}

func TestGoexitClosesTheScopeAndIsReported(t *testing.T) {
	exit := func(context.Context) error {
		runtime.Goexit()
		return nil
	}
	for want, body := range map[string]scopeBody{
		"failed root : root: ":                       func(ctx context.Context, _ *registry.Scope) error { return exit(ctx) },
		"failed root resource: releasing resource: ": func(_ context.Context, s *registry.Scope) error { return holdUntilClosed(s, doNothing, exit) },
	} {
		var h history
		var events trace.Recorder[registry.Event]
		exited := make(chan struct{})
		go func() {
			defer close(exited)
			_ = registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
				_ = holdUntilClosed(s, doNothing, h.closes("released", nil))
				return body(ctx, s)
			}, registry.WithTracer(events.Tracer()), registry.WithName("root"))
			h.add("returned")
		}()
		<-exited
		require.Equal(t, "released", h.String())
		require.Contains(t, eventLines(events.Events()), want+registry.ErrGoexit.Error())
	}
}

func TestResourceOutlivesAnOlderTaskAtANormalEnd(t *testing.T) {
	bothWorldsInVirtualTime(t, func(ctx context.Context, t require.TestingT) {
		var h history
		require.NoError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("older", func(ctx context.Context) error {
				defer h.add("task")
				return env.Sleep(ctx, time.Hour)
			})
			return holdUntilClosed(s, doNothing, h.closes("resource", nil))
		}))
		require.Equal(t, "task resource", h.String())
	})
}

func TestClosingScopeStartsNothing(t *testing.T) {
	var h history
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		return holdUntilClosed(s, doNothing, func(context.Context) error {
			s.Go("late", h.closes("ran", nil))
			return nil
		})
	})
	require.ErrorAs(t, err, new(*registry.ClosedError))
	require.NotErrorIs(t, err, context.Canceled)
	require.Empty(t, h.String())
}

func TestFailedOpenIsLeftToTheCaller(t *testing.T) {
	var h history
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		require.Equal(t, errBoom, holdUntilClosed(s, deafFor(0, errBoom), h.closes("closed", nil)))
		return ctx.Err()
	}))
	require.Empty(t, h.String())
}

func TestEarlyReleaseHasTheValuesOfItsCallerAndNamesItsPanic(t *testing.T) {
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		h, err := registry.Acquire(s, "file", func(context.Context) (int, error) { return 0, nil },
			func(ctx context.Context, _ int) error { panic(registry.Path(ctx)) })
		s.Go("caller", h.Release)
		return err
	}, registry.WithName("root"))
	require.ErrorContains(t, err, `panic in "file": root/caller`)
}

func TestMovedResourceKeepsItsAgeAndIsTheYoungestOfItsNewScope(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var h *registry.Handle[*opened]
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, from *registry.Scope) (err error) {
			require.NoError(t, env.Sleep(ctx, time.Minute))
			h, err = acquire(from, "moved")
			require.NoError(t, err)
			require.NoError(t, env.Sleep(ctx, time.Hour))
			return registry.Run(ctx, func(_ context.Context, to *registry.Scope) error {
				require.NoError(t, holdUntilClosed(to, doNothing, doNothing))
				require.NoError(t, h.Move(to))
				youngest := registry.Dump(to).Below[1]
				require.Equal(t, "moved", youngest.Name)
				require.Equal(t, time.Hour, youngest.Age)
				return nil
			}, registry.WithName("to"))
		}, registry.WithName("from")))
		require.Contains(t, mustPanic[*registry.UseError](t, func() { h.Value() }).Released, "closing of scope from/to,")
	})
}

// The resource arrives while Run already waits for a task that only its release can end.
func TestCancellationReleasesAResourceThatWasMovedInLate(t *testing.T) {
	bothWorldsInVirtualTime(t, func(ctx context.Context, t require.TestingT) {
		ctx, cancel := env.WithTimeout(ctx, time.Hour)
		defer cancel()
		released := stm.NewVar(false)
		require.NoError(t, registry.Run(ctx, func(_ context.Context, to *registry.Scope) error {
			to.Go("reader", func(ctx context.Context) error {
				require.NoError(t, env.Sleep(ctx, time.Second))
				moveIn(ctx, t, to, func(ctx context.Context) error { return raise(ctx, released) })
				return deaf(ctx, released)
			})
			return nil
		}))
	})
}

// The scope that the resource came from has ended, which says nothing about its new owner.
func TestPanicOfAMovedResourceWithACancellationIsNoCleanStop(t *testing.T) {
	err := registry.Run(t.Context(), func(ctx context.Context, to *registry.Scope) error {
		moveIn(ctx, t, to, func(context.Context) error { panic(context.Canceled) })
		return nil
	})
	require.ErrorAs(t, err, new(*registry.PanicError))
	require.NotErrorIs(t, err, context.Canceled)
}

// moveIn gives to a resource from a scope that then ends.
func moveIn(ctx context.Context, t require.TestingT, to *registry.Scope, release func(context.Context) error) {
	require.NoError(t, registry.Run(ctx, func(_ context.Context, from *registry.Scope) error {
		h, err := registry.Acquire(from, "moved", func(context.Context) (int, error) { return 0, nil },
			func(ctx context.Context, _ int) error { return release(ctx) })
		require.NoError(t, err)
		return h.Move(to)
	}))
}
