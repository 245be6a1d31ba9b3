package logcore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestBusyLeaderGroupsRequests(t *testing.T) {
	const requests, interval = 200, 100 * time.Microsecond
	var waits []time.Duration
	groups := map[time.Time]int{}
	submitAll := func(ctx context.Context, s *registry.Scope) error {
		a := &applier{Core: New(Config{}), pending: map[uint64]*Request{}} // without rules, all stay in flight
		a.groups.noteCommit(time.Millisecond)
		a.groups.noteCommit(time.Second)
		running, stop := env.WithCancel(ctx)
		defer stop()
		s.Go("applier", func(context.Context) error {
			_ = a.run(running) // it ends with its context
			return nil
		})
		clock := env.ClockOf(ctx)
		for range requests {
			submitted := clock.Now()
			_, err := a.Submit(ctx, 1, func(uint64) any {
				waits = append(waits, clock.Now().Sub(submitted))
				groups[clock.Now()]++
				return nil
			})
			if err != nil {
				return err
			}
			if err := env.Sleep(ctx, interval); err != nil {
				return err
			}
		}
		return env.Sleep(ctx, 2*groupWaitMax)
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, submitAll) }).Err)

	require.Len(t, waits, requests)
	require.Equal(t, make([]time.Duration, groupFrom), waits[:groupFrom], "a light load never waits")
	require.Equal(t, (groupFrom-1)*interval, waits[groupFrom], "a group that is large enough goes at once")
	require.Len(t, groups, groupFrom+5)
	for _, wait := range waits {
		require.LessOrEqual(t, wait, groupWaitMax)
	}
}
