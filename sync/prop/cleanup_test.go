package prop_test

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

func TestPanicInAHookLeavesOthersInLine(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			line, start := prop.NewLine("line"), env.Now(ctx)
			after := func(tx *stm.Tx, d time.Duration) { tx.Check(env.Reached(tx, start.Add(d))) }
			second := func(ctx context.Context) error {
				_, err := prop.InLine(ctx, line, func(tx *stm.Tx) (int, error) { after(tx, time.Hour); return 0, nil })
				return err
			}
			require.PanicsWithValue(t, "hook", func() {
				_, _ = prop.InLine(ctx, line, func(tx *stm.Tx) (int, error) {
					after(tx, time.Second)
					tx.OnCommit(func() { s.Go("second", second); _ = env.Sleep(ctx, time.Second); panic("hook") })
					return 0, nil
				})
			})
			empty, err := stm.Query(ctx, line.Empty)
			require.False(t, empty)
			return err
		})
	}).Err)
}

func TestBatchOfLessThanOneTakesOne(t *testing.T) {
	q := queue.FIFO(4, queue.Wait[int]())
	for i := range 4 {
		_, err := prop.Send(t.Context(), q, i)
		require.NoError(t, err)
	}
	for i, n := range []int{math.MinInt, -1, 0} {
		batch, err := prop.Batch(t.Context(), q, n)
		require.NoError(t, err)
		require.Equal(t, []int{i}, batch)
	}
}
