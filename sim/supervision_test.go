package sim_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/sim"
)

// visitor is a supervisor that never ends a run.
type visitor func()

func (v visitor) Visit()            { v() }
func (visitor) Stop() error         { return nil }
func (visitor) Carried(_, _, _ int) {}

func manySteps(ctx context.Context) error {
	for range 3000 {
		if err := env.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

func TestSlowVisitsChangeNoRun(t *testing.T) {
	want := sim.Run(1, manySteps)
	synctest.Test(t, func(t *testing.T) {
		var visits int
		slow := visitor(func() {
			visits++
			require.NoError(t, env.Sleep(t.Context(), time.Hour))
		})
		supervise.During(slow, func() { require.Equal(t, want, sim.Run(1, manySteps)) })
		require.Greater(t, visits, 1)
	})
}

func TestSupervisorBelongsToItsGoroutineAndCall(t *testing.T) {
	var outer, inner int
	once := func() { sim.Run(1, func(context.Context) error { return nil }) }
	supervise.During(visitor(func() { outer++ }), func() {
		supervise.During(visitor(func() { inner++ }), once)
		once()
		t.Run("another goroutine", func(*testing.T) { once() })
	})
	once()
	require.Equal(t, 1, outer)
	require.Equal(t, 1, inner)
}
