package simnode_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

func TestPauseDefersSleepsAndTimeouts(t *testing.T) {
	for _, opt := range []sim.Option{sim.Record(), sim.Races()} {
		r := sim.Run(1, func(ctx context.Context) error {
			n, start := simnode.New(ctx, "a", simnode.Clock{}), env.Now(ctx)
			require.NoError(t, n.Start(ctx, func(ctx context.Context) error {
				limited, cancel := env.WithTimeout(ctx, 2*time.Second)
				defer cancel()
				require.ErrorIs(t, env.Sleep(limited, time.Hour), context.DeadlineExceeded)
				require.Equal(t, time.Minute+time.Second, env.Since(ctx, start))
				return nil
			}))
			return errors.Join(env.Sleep(ctx, time.Second), n.Pause(ctx), env.Sleep(ctx, time.Minute), n.Resume(ctx), n.Wait(ctx))
		}, opt)
		require.NoError(t, r.Err)
	}
}

func TestPauseStrikesAtEveryStepAndEndsWithACrash(t *testing.T) {
	seen := map[int]bool{}
	simtest.Explore(t, func(ctx context.Context) error {
		n, v := simnode.New(ctx, "a", simnode.Clock{}), stm.NewVar(0)
		add := func(tx *stm.Tx) error { v.Set(tx, v.Get(tx)+1); return nil }
		twice := func(ctx context.Context) error { return errors.Join(stm.Do(ctx, add), stm.Do(ctx, add)) }
		err := errors.Join(n.Start(ctx, twice), n.Pause(ctx))
		before := v.Load(ctx)
		seen[before] = true
		err = errors.Join(err, env.Sleep(ctx, time.Second), n.Crash(ctx), n.Start(ctx, twice), n.Wait(ctx))
		if after := v.Load(ctx); after != before+2 {
			return fmt.Errorf("%d at the pause, %d after a restart", before, after)
		}
		return err
	})
	require.Len(t, seen, 3)
}

func TestAForgottenPauseIsReported(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		n := simnode.New(ctx, "a", simnode.Clock{})
		return errors.Join(n.Start(ctx, func(ctx context.Context) error { return env.Sleep(ctx, time.Second) }), n.Pause(ctx), n.Wait(ctx))
	})
	require.ErrorContains(t, r.Err, "a waits for its machine to resume")
}

func TestClockChanges(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		n := simnode.New(ctx, "a", simnode.Clock{})
		offset := func() time.Duration {
			var local time.Time
			require.NoError(t, n.Start(ctx, func(ctx context.Context) error { local = env.Now(ctx); return nil }))
			require.NoError(t, n.Wait(ctx))
			return local.Sub(env.Now(ctx))
		}
		require.NoError(t, errors.Join(env.Sleep(ctx, time.Hour), n.SetDrift(10_000)))
		require.Zero(t, offset())
		require.NoError(t, env.Sleep(ctx, 100*time.Second))
		require.Equal(t, time.Second, offset())
		n.StepClock(-3 * time.Second)
		require.Equal(t, -2*time.Second, offset())
		require.ErrorContains(t, n.SetDrift(100_001), "limit is 100000")
		return nil
	})
	require.NoError(t, r.Err)
}
