package registry_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

func TestErrorsSayAllThatTheyKnow(t *testing.T) {
	left := []registry.Tree{{Kind: "task", Name: "a", Age: time.Hour, Site: "a.go:1"}}
	require.EqualError(t, &registry.StuckError{Scope: "s", Grace: time.Second, Left: left},
		"registry: scope \"s\" is not closed after 1s:\n\ttask \"a\", for 1h0m0s, started at a.go:1")
	require.EqualError(t, &registry.UseError{Name: "db", Acquired: "a.go:1", Released: "r.go:2", Used: "u.go:3"},
		"registry: \"db\" was used after its release\n\tacquired: a.go:1\n\treleased: r.go:2\n\tused: u.go:3")
	require.Empty(t, new(registry.ClosedError).Unwrap(), "the scope was not cancelled")
}

// thisLine matches the place of its call, as the registry prints it.
func thisLine() string {
	_, _, line, _ := runtime.Caller(1)
	return fmt.Sprintf(`^\w+_test\.go:%d in registry_test\.Test`, line)
}

func TestErrorsNameTheScopeByItsPathAndTheTask(t *testing.T) {
	var kept *registry.Scope
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, _ *registry.Scope) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			kept = s
			early := s.Daemon(ctx, "early", func(context.Context, func()) error { return nil })
			require.EqualError(t, early, "early: "+registry.ErrNotReady.Error())
			s.Stop()
			require.ErrorContains(t, s.Daemon(ctx, "late", serve), `scope "outer/inner" is closing: "late"`)
			return nil
		}, registry.WithName("inner"))
	}, registry.WithName("outer")))
	use, place := func() { kept.Go("late", never) }, thisLine()
	misuse := mustPanic[*registry.UseError](t, use)
	require.Equal(t, "outer/inner", misuse.Name)
	require.Regexp(t, place, misuse.Used)
}

func TestTaskGivesItsErrorToEveryWaiter(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		require.EqualError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			task := registry.Fork(s, "task", func(ctx context.Context) (int, error) {
				return 7, errors.Join(env.Sleep(ctx, time.Hour), errBoom)
			})
			short, cancel := env.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := task.Wait(short)
			require.ErrorIs(t, err, context.DeadlineExceeded, "and the task goes on")
			require.EqualError(t, stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error {
				_, err, done := task.Poll(tx)
				tx.Check(done)
				return err
			}), "task: boom")
			return nil
		}), "task: boom")
	})
}

func TestDaemonLearnsWhyItIsCancelled(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		var givenUp, stopped error
		require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			short, cancel := env.WithTimeout(ctx, time.Second)
			defer cancel()
			_ = s.Daemon(short, "slow", func(ctx context.Context, _ func()) error {
				givenUp = never(ctx)
				return nil
			})
			return s.Daemon(ctx, "server", func(ctx context.Context, ready func()) error {
				stopped = serve(ctx, ready)
				return nil
			})
		}))
		require.ErrorIs(t, givenUp, context.DeadlineExceeded)
		require.ErrorContains(t, stopped, "the scope is closing")
	})
}

func TestBareCancellationOfAnotherContextIsAFailure(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		require.EqualError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("task", deafFor(0, context.Canceled))
			return nil
		}), "task: context canceled")
	})
}

func TestFirstTaskToReportACancellationIsReturned(t *testing.T) {
	simulated(t, func(ctx context.Context, t require.TestingT) {
		ctx, cancel := env.WithTimeout(ctx, time.Second)
		defer cancel()
		require.EqualError(t, registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("second", deafFor(time.Hour, context.DeadlineExceeded))
			s.Go("first", deafFor(time.Minute, context.DeadlineExceeded))
			return nil
		}), "first: "+context.DeadlineExceeded.Error())
	})
}

func TestSimulatedDeadlockNamesEveryTaskThatRunWaitsFor(t *testing.T) {
	var events trace.Recorder[registry.Event]
	err := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("reader", never)
			s.Go("writer", never)
			return holdUntilClosed(s, doNothing, doNothing)
		}, registry.WithTracer(events.Tracer()))
	}).Err
	require.Len(t, events.Events(), 4, "opened, started twice and acquired: the end of a simulation is no failure")
	require.NotContains(t, err.Error(), "task resource")
	for _, want := range []string{"the end of task reader", "the end of task writer", "reader waits for", "writer waits for"} {
		require.ErrorContains(t, err, want)
	}
}
