package event_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/event"
)

func TestDisabledAlternativeBesideAGoChannel(t *testing.T) {
	in, attempts := make(chan int, 1), 0
	disabled := event.Tx(func(*stm.Tx) (int, error) {
		if attempts++; attempts == 2 { // after the channel was found empty
			in <- 7 //stmvet:ok the value must come exactly between two attempts
		}
		return 0, stm.ErrRetry
	})
	v, err := event.Sync(t.Context(), event.Choose(event.FromChan(in), disabled))
	require.NoError(t, err)
	require.Equal(t, 7, v)
}

func TestPanicInAHookLeavesOtherReceiversWaiting(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			c, chosen := event.NewChan[int](), env.Now(ctx).Add(time.Second)
			panics := event.Tx(func(tx *stm.Tx) (int, error) {
				tx.Check(env.Reached(tx, chosen))
				tx.OnCommit(func() {
					s.Go("receiver", func(ctx context.Context) error { _, err := c.Recv(ctx); return err })
					_ = env.Sleep(ctx, time.Second)
					panic("hook")
				})
				return 0, nil
			})
			require.PanicsWithValue(t, "hook", func() { _, _ = event.Sync(ctx, event.Choose(event.Recv(c), panics)) })
			return c.Send(ctx, 1)
		})
	}).Err)
}
