package process

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

func TestFailureOfATaskBeginsTheOrderedStop(t *testing.T) {
	failure := errors.New("the disk has failed")
	var cancelledAfter time.Duration
	report := sim.Run(1, func(ctx context.Context) error {
		began := env.Now(ctx)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			err := StartTasks(ctx, s, "node", func(own *registry.Scope) {
				own.Go("slow", func(ctx context.Context) error { return env.Sleep(env.WithoutCancel(ctx), time.Minute) })
				own.Go("failing", func(ctx context.Context) error { return errors.Join(env.Sleep(ctx, time.Second), failure) })
			})
			awaitEnd(ctx)
			cancelledAfter = env.Since(ctx, began)
			return err
		}, registry.WithOrderedStop(time.Hour))
	})
	require.ErrorIs(t, report.Err, failure)
	require.Equal(t, time.Second, cancelledAfter)
}

func TestFailureOfATaskIsTheCauseOfTheStop(t *testing.T) {
	for _, failure := range []error{errors.New("halted"), fmt.Errorf("the application has gone: %w", context.Canceled)} {
		for _, options := range [][]registry.Option{nil, {registry.WithOrderedStop(time.Hour)}} {
			var cause error
			report := sim.Run(1, func(ctx context.Context) error {
				return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					err := StartTasks(ctx, s, "node", func(own *registry.Scope) {
						own.Go("failing", func(ctx context.Context) error { return errors.Join(env.Sleep(ctx, time.Second), failure) })
					})
					_ = env.Sleep(ctx, time.Minute)
					cause = context.Cause(ctx)
					return err
				}, options...)
			})
			var aborted *registry.AbortedError
			require.ErrorAs(t, cause, &aborted)
			assert.ErrorIs(t, aborted.Failure, failure)
			assert.ErrorIs(t, report.Err, failure)
			assert.Equal(t, 1, strings.Count(fmt.Sprint(report.Err), failure.Error()), "%v", report.Err)
		}
	}
}

func TestFailureDuringAnOrderedStopIsReported(t *testing.T) {
	failure := errors.New("the disk has failed")
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			err := StartTasks(ctx, s, "node", func(own *registry.Scope) {
				own.Go("failing", func(ctx context.Context) error { return errors.Join(env.Sleep(ctx, time.Second), failure) })
			})
			s.Go("draining", func(ctx context.Context) error { return env.Sleep(env.WithoutCancel(ctx), time.Minute) })
			return errors.Join(err, env.Sleep(ctx, time.Millisecond))
		}, registry.WithOrderedStop(time.Hour))
	})
	require.ErrorIs(t, report.Err, failure)
}
