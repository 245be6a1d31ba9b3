package env_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// In production Stop can read the clock before the instant and commit after another transaction
// has seen the timer fire. An observer whose clock is ahead makes that order repeatable.
func TestStopFailsOnceTheTimerWasSeenToFire(t *testing.T) {
	var fired, stopped bool
	r := sim.Run(1, func(ctx context.Context) error {
		timer := env.NewTimer(ctx, time.Second)
		observer := simnode.New(ctx, "observer", simnode.Clock{Skew: time.Second})
		err := observer.Start(ctx, func(ctx context.Context) (err error) {
			fired, err = stm.Query(ctx, timer.Fired)
			return err
		})
		if err == nil {
			err = observer.Wait(ctx)
		}
		stopped = timer.Stop()
		return err
	})
	require.NoError(t, r.Err)
	require.True(t, fired)
	require.False(t, stopped)
}
