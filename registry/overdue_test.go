package registry_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/trace"
)

// deafFor returns a task that ignores its context, and returns err after d.
func deafFor(d time.Duration, err error) func(context.Context) error {
	return func(ctx context.Context) error {
		_ = env.Sleep(env.WithoutCancel(ctx), d)
		return err
	}
}

// runOverdue runs a scope that fails with errBoom, and whose task outlives the grace by an hour.
func runOverdue(ctx context.Context, late error) error {
	return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		s.Go("slow", deafFor(time.Hour+time.Second, late))
		return errBoom
	}, registry.WithGrace(time.Second), registry.WithName("inner"))
}

func leftIn(t require.TestingT, err error) (stuck *registry.StuckError, left []string) {
	require.ErrorAs(t, err, &stuck)
	for _, l := range stuck.Left {
		left = append(left, fmt.Sprint(l.Kind, " ", l.Name, " ", l.Age))
	}
	return stuck, left
}

func TestParentWaitsForAnOverdueScopeAsForATask(t *testing.T) {
	bothWorldsInVirtualTime(t, func(ctx context.Context, t require.TestingT) {
		began := env.Now(ctx)
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			require.ErrorIs(t, runOverdue(ctx, nil), errBoom)
			require.Contains(t, registry.Dump(s).Below[0].Site, "runOverdue")
			return holdUntilClosed(s, doNothing, func(ctx context.Context) error {
				require.Equal(t, time.Hour+time.Second, env.Since(ctx, began), "even a younger resource stays open")
				return nil
			})
		}))
	})
}

func TestLateFailureIsInTheEventsOfBothScopes(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var events trace.Recorder[registry.Event]
		require.EqualError(t, registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
			_ = runOverdue(ctx, errOther)
			return never(ctx)
		}, registry.WithTracer(events.Tracer()), registry.WithName("outer")), "slow: other")
		require.Subset(t, eventLines(events.Events()), []string{
			"ended outer/inner : slow: other", "failed outer inner: slow: other", "ended outer inner: slow: other",
		})
	})
}

// The tracer holds Run back until the closing has ended.
func TestFailureThatRunReturnsDoesNotReachTheParentToo(t *testing.T) {
	bothWorldsInVirtualTime(t, func(ctx context.Context, t require.TestingT) {
		slow := func(ctx context.Context, e registry.Event) {
			if e.What == "overdue" {
				_ = deafFor(2*time.Hour, nil)(ctx)
			}
		}
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
			require.ErrorIs(t, runOverdue(ctx, nil), errBoom)
			return nil
		}, registry.WithTracer(slow)))
	})
}

func TestStuckErrorListsWhatIsLeftYoungestFirst(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var err error
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
			err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				require.NoError(t, holdUntilClosed(s, doNothing, doNothing))
				registry.Supervise(s, "server", registry.Restart{}, deafFor(time.Hour, nil))
				s.Go("request", deafFor(time.Hour, nil))
				return runOverdue(ctx, nil)
			}, registry.WithGrace(time.Minute))
			return nil
		}))
		stuck, left := leftIn(t, err)
		require.Equal(t, []string{"closing inner 1m0s", "task request 1m1s", "daemon server 1m1s"}, left)
		require.Equal(t, time.Minute, stuck.Grace)
	})
}

func TestTimeoutOfAnOrderedStopReachesEveryDaemonAndHidesNoFailure(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var causes []error
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			for range 3 {
				registry.Supervise(s, "server", registry.Restart{}, func(ctx context.Context) error {
					err := never(ctx)
					causes = append(causes, context.Cause(ctx))
					return err
				})
			}
			s.Go("request", deafFor(time.Minute+time.Millisecond, nil))
			return errBoom
		}, registry.WithOrderedStop(time.Minute))
		stuck, left := leftIn(t, err)
		require.Len(t, left, 4)
		require.Equal(t, time.Minute, stuck.Grace)
		require.Equal(t, []error{stuck, stuck, stuck}, causes)
		require.EqualError(t, err, errors.Join(stuck, errBoom).Error())
	})
}

func TestOrderedStopKeepsAGraceShorterThanItsDefault(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
			began := env.Now(ctx)
			err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				s.Go("slow", deafFor(time.Hour, nil))
				return errBoom
			}, registry.WithGrace(time.Millisecond), registry.WithOrderedStop(time.Second))
			require.ErrorAs(t, err, new(*registry.StuckError))
			require.Equal(t, time.Second+time.Millisecond, env.Since(ctx, began))
			return nil
		}))
	})
}

func TestGraceBeginsNoEarlierThanTheReturnOfTheBody(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
			began := env.Now(ctx)
			err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				s.Go("slow", deafFor(time.Hour, nil))
				s.Stop()
				return deafFor(time.Minute, nil)(ctx)
			}, registry.WithGrace(time.Nanosecond))
			require.ErrorAs(t, err, new(*registry.StuckError))
			require.Equal(t, time.Minute+time.Nanosecond, env.Since(ctx, began))
			return nil
		}))
	})
}

func TestNestedScopeInheritsNeitherOrderNorGrace(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
			return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				require.False(t, s.StopsInOrder())
				return holdUntilClosed(s, doNothing, deafFor(time.Hour, nil))
			})
		}, registry.WithGrace(time.Second), registry.WithOrderedStop(time.Second)))
	})
}

// The daemon's own context has not ended, so only that of the scope can make its error an echo.
func TestOrderedDaemonCanFailBeforeItsTurn(t *testing.T) {
	for stopped, failure := range map[bool]error{true: errOther, false: context.Canceled} {
		simulated(t, func(ctx context.Context, t require.TestingT) {
			require.ErrorIs(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				err := s.Daemon(ctx, "server", func(ctx context.Context, ready func()) error {
					ready()
					return deafFor(time.Second, failure)(ctx)
				})
				s.Go("request", deafFor(time.Minute, nil))
				if stopped {
					s.Stop()
				}
				return err
			}, registry.WithOrderedStop(time.Hour)), failure)
		})
	}
}
