package queue_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// Receivers crash or are cancelled just as values arrive. The wake-ups that were meant for them
// must reach the survivor behind them.
func TestWakeUpSurvivesItsReceiver(t *testing.T) {
	for seed := range uint64(200) {
		r := sim.Run(seed, func(ctx context.Context) error {
			q := queue.FIFO(4, queue.Wait[int]())
			receive := func(ctx context.Context) error { _, err := prop.Recv(ctx, q); return err }
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				for i := range 3 {
					n := simnode.New(ctx, fmt.Sprint("receiver ", i), simnode.Clock{})
					require.NoError(t, n.Start(ctx, receive))
					s.Go("fault", func(ctx context.Context) error {
						_ = env.Sleep(ctx, 2*time.Second)
						if seed%2 == 0 {
							_ = n.Crash(ctx)
						} else {
							_ = n.Stop(ctx, errors.New("stopped"))
						}
						return nil
					})
				}
				_ = env.Sleep(ctx, time.Second)
				s.Go("survivor", receive)
				_ = env.Sleep(ctx, time.Second)
				for v := range 4 {
					_, _ = prop.Send(ctx, q, v)
				}
				return nil
			})
		})
		require.NoError(t, r.Err, "seed %d", seed)
	}
}

func TestLoopEndsWhileValuesAreReady(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	q, why := queue.FIFO(4, queue.Wait[int]()), errors.New("shutdown")
	for v := range 4 {
		_, _ = prop.Send(ctx, q, v)
	}
	var last error
	for _, last = range prop.All(ctx, q) {
		cancel(why)
	}
	require.ErrorIs(t, last, why)
	require.ErrorIs(t, last, context.Canceled)
	next, err := prop.Recv(ctx, q)
	require.NoError(t, err, "a single call that need not wait succeeds")
	require.Equal(t, 1, next)
}
