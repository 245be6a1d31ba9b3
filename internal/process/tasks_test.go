package process

import (
	"context"
	"errors"
	"testing"
	"time"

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
			_ = awaitEnd(ctx)
			cancelledAfter = env.Now(ctx).Sub(began)
			return err
		}, registry.WithOrderedStop(time.Hour))
	})
	require.ErrorIs(t, report.Err, failure)
	require.Equal(t, time.Second, cancelledAfter)
}
