package queue_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/prop/proptest"
	"github.com/synodkit/synod/sync/queue"
)

func TestRemoveWakesOnlyIfItRemoves(t *testing.T) {
	for name, q := range map[string]*queue.Queue[int]{
		"FIFO":      queue.FIFO(4, queue.Wait[int]()),
		"LIFO":      queue.LIFO(4, queue.Wait[int]()),
		"Priority":  queue.Priority(4, proptest.ByClass, queue.Wait[int]()),
		"Unbounded": queue.Unbounded[int](new(queue.Gauge)),
	} {
		_, err := prop.Send(t.Context(), q, 1)
		require.NoError(t, err)
		_, waiter, err := stm.Poll(t.Context(), func(tx *stm.Tx) bool {
			tx.Check(len(slices.Collect(q.All(tx))) == 0)
			return true
		})
		require.NoError(t, err)
		t.Cleanup(waiter.Stop)
		for _, unwanted := range []int{2, 1} {
			removed, err := stm.Query(t.Context(), func(tx *stm.Tx) []int {
				return q.Remove(tx, func(v int) bool { return v == unwanted })
			})
			require.NoError(t, err)
			select {
			case <-waiter.C():
				require.NotEmpty(t, removed, name)
			default:
				require.Empty(t, removed, name)
			}
		}
	}
}
