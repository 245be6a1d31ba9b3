package queue_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/queue"
)

func TestUnboundedQueueMayChangeDuringAll(t *testing.T) {
	visit := func(body func(*stm.Tx, *queue.Queue[int], int)) []int {
		q := queue.Unbounded[int](new(queue.Gauge))
		seen, err := stm.Query(t.Context(), func(tx *stm.Tx) (seen []int) {
			for v := range 6 {
				_, _ = q.Put(tx, v)
			}
			for v := range q.All(tx) {
				seen = append(seen, v)
				body(tx, q, v)
			}
			return seen
		})
		require.NoError(t, err)
		return seen
	}
	require.Equal(t, []int{0, 1, 2, 3, 4, 5}, visit(func(tx *stm.Tx, q *queue.Queue[int], v int) {
		q.Remove(tx, func(held int) bool { return held == v && v%2 == 1 })
	}))
	require.Equal(t, []int{0, 2, 4}, visit(func(tx *stm.Tx, q *queue.Queue[int], _ int) {
		_, _ = q.Take(tx)
		_, _ = q.Take(tx)
	}))
}
