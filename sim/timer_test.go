package sim_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
)

func TestExtremeDurationsMatchProduction(t *testing.T) {
	program := func(ctx context.Context) error {
		require.NoError(t, env.Sleep(ctx, time.Millisecond))
		for _, d := range []time.Duration{0, -1, math.MinInt64} {
			ended, cancel := env.WithTimeout(ctx, d)
			cancel()
			require.Equal(t, context.DeadlineExceeded, ended.Err())
			require.Equal(t, context.DeadlineExceeded, context.Cause(ended))
			require.NoError(t, env.Sleep(ctx, d))
		}
		for _, d := range []time.Duration{math.MaxInt64, math.MaxInt64 - time.Minute} {
			long, cancelLong := env.WithTimeout(ctx, d)
			short, cancelShort := env.WithTimeout(long, time.Millisecond)
			require.ErrorIs(t, env.Sleep(short, d), context.DeadlineExceeded)
			require.NoError(t, long.Err())
			cancelShort()
			cancelLong()
		}
		return nil
	}
	require.NoError(t, program(t.Context()))
	require.NoError(t, sim.Run(1, program).Err)
	for _, c := range []simnode.Clock{{Skew: -time.Hour}, {Skew: time.Hour, DriftPPM: -100_000}, {DriftPPM: 100_000}} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			n := simnode.New(ctx, "a", c)
			return errors.Join(n.Start(ctx, program), n.Wait(ctx))
		}).Err)
	}
}

func TestSleepingForeverIsADeadlock(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error { return errors.Join(env.Sleep(ctx, 1), env.Sleep(ctx, math.MaxInt64)) })
	require.ErrorAs(t, r.Err, new(*sim.DeadlockError))
}

func TestDelayTextForm(t *testing.T) {
	want := sim.Schedule{Choices: []int{1}, Delay: sim.Delay{Path: "0.2", Step: 3, Timers: 4, Limit: time.Microsecond, Hidden: true}}
	got, err := sim.ParseSchedule(want.String())
	require.NoError(t, err)
	require.Equal(t, want, got)
	for _, bad := range []string{"@", "@1:1:1:1s:true", "@0:0:1:1s:true", "@0:1:1:soon:true", "@0:1:1:1s:true:more"} {
		_, err := sim.ParseSchedule(bad)
		require.ErrorContains(t, err, "delay", bad)
	}
}

func TestCancellingTheTimeoutOfACrashedNode(t *testing.T) {
	for seed := range uint64(20) {
		for _, crashAt := range []time.Duration{time.Second, time.Minute} { // before the timeout, and with it
			require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
				outer, cancel := env.WithCancel(ctx)
				defer cancel()
				n := simnode.New(ctx, "a", simnode.Clock{})
				err := n.Start(ctx, func(context.Context) error {
					limited, cancel := env.WithTimeout(outer, time.Minute)
					defer cancel()
					return env.Sleep(limited, time.Hour)
				})
				return errors.Join(err, env.Sleep(ctx, crashAt), n.Crash(ctx))
			}).Err)
		}
	}
}
