package env_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// A transaction waits for an instant of the wall clock, or for a timeout that was set before that clock stepped.
func TestClockStepHidesNoEarlierWake(t *testing.T) {
	for _, c := range []struct{ step, slot, timeout time.Duration }{
		{step: 0, slot: 5 * time.Second, timeout: time.Hour},
		{step: 6 * time.Hour, slot: 5 * time.Second, timeout: time.Hour},
		{step: -6 * time.Hour, slot: 900 * time.Millisecond, timeout: 100 * time.Millisecond},
	} {
		r := sim.Run(1, func(ctx context.Context) error {
			machine := simnode.New(ctx, "laptop", simnode.Clock{})
			machine.UseMonotonicClock()
			err := machine.Start(ctx, func(ctx context.Context) error {
				timeout := env.Now(ctx).Add(c.timeout)
				machine.StepClock(c.step)
				slot := env.Now(ctx).Round(0).Add(c.slot)
				return stm.Await(ctx, func(tx *stm.Tx) bool {
					return env.Reached(tx, slot) || env.Reached(tx, timeout)
				})
			})
			return errors.Join(err, machine.Wait(ctx))
		})
		require.NoError(t, r.Err)
		require.Equal(t, min(c.slot, c.timeout), r.Elapsed, "after a step of %v", c.step)
	}
}
