package env_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
)

// requireDeadlines checks WithDeadline and Since in a world whose time is virtual.
func requireDeadlines(ctx context.Context, t *testing.T) {
	began := env.Now(ctx)
	limited, cancel := env.WithDeadline(ctx, began.Add(time.Minute))
	defer cancel()
	require.ErrorIs(t, env.Sleep(limited, time.Hour), context.DeadlineExceeded)
	require.Equal(t, time.Minute, env.Since(ctx, began))

	past, cancel := env.WithDeadline(ctx, began)
	defer cancel()
	require.ErrorIs(t, past.Err(), context.DeadlineExceeded)
}

func TestWithDeadlineInProduction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { requireDeadlines(t.Context(), t) })
}

func TestWithDeadlineGoesByTheClockOfItsMachine(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		machine := simnode.New(ctx, "ahead", simnode.Clock{Skew: 10 * time.Second})
		if err := machine.Start(ctx, func(ctx context.Context) error { requireDeadlines(ctx, t); return nil }); err != nil {
			return err
		}
		return machine.Wait(ctx)
	})
	require.NoError(t, r.Err)
}
