package simnode_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

func TestMonotonicClockIgnoresSteps(t *testing.T) {
	for _, step := range []time.Duration{-6 * time.Hour, 6 * time.Hour} {
		r := sim.Run(1, func(ctx context.Context) error {
			n, start := simnode.New(ctx, "a", simnode.Clock{}), env.Now(ctx)
			n.UseMonotonicClock()
			err := n.Start(ctx, func(ctx context.Context) error {
				before, elapsed := env.Now(ctx), env.ClockOf(ctx).Elapsed()
				assert.Equal(t, start, before.Round(0))
				err := errors.Join(env.Sleep(ctx, 2*time.Second), env.Sleep(ctx, time.Second))
				after := env.Now(ctx)
				assert.Equal(t, 3*time.Second, after.Sub(before))
				assert.Equal(t, 3*time.Second, env.ClockOf(ctx).Elapsed()-elapsed)
				assert.Equal(t, 3*time.Second+step, after.Round(0).Sub(before))
				return err
			})
			err = errors.Join(err, env.Sleep(ctx, time.Second))
			n.StepClock(step)
			return errors.Join(err, n.Wait(ctx))
		}, sim.Races())
		require.NoError(t, r.Err)
		require.Equal(t, 3*time.Second, r.Elapsed)
	}
}

func TestWaitForTheWallClockNoticesACorrection(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		n, due := simnode.New(ctx, "a", simnode.Clock{Skew: -6 * time.Hour}), env.Now(ctx).Add(5*time.Second)
		n.UseMonotonicClock()
		err := n.Start(ctx, func(ctx context.Context) error {
			return stm.Await(ctx, func(tx *stm.Tx) bool { return env.Reached(tx, due) })
		})
		err = errors.Join(err, env.Sleep(ctx, 1500*time.Millisecond))
		n.StepClock(6 * time.Hour)
		return errors.Join(err, n.Wait(ctx))
	})
	require.NoError(t, r.Err)
	require.Equal(t, 5*time.Second, r.Elapsed)
}
