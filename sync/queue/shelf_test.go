package queue_test

import (
	"context"
	"math"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/prop/proptest"
	"github.com/synodkit/synod/sync/queue"
)

// shelves returns a queue for each way in which values are kept, after putting the values into it.
func shelves(t *testing.T, capacity int, values ...int) map[string]*queue.Queue[int] {
	all := map[string]*queue.Queue[int]{
		"ring":  queue.FIFO(capacity, queue.Wait[int]()),
		"stack": queue.LIFO(capacity, queue.Wait[int]()),
		"tree":  queue.Priority(capacity, proptest.ByClass, queue.Wait[int]()),
		"chain": queue.Unbounded[int](new(queue.Gauge)),
	}
	for _, q := range all {
		for _, v := range values {
			_, err := prop.Send(t.Context(), q, v)
			require.NoError(t, err)
		}
	}
	return all
}

func TestLoopOverAllMayEndEarly(t *testing.T) {
	for name, q := range shelves(t, 4, 0, 1, 2, 3) {
		for limit := 1; limit <= 4; limit++ {
			inTx(t, func(tx *stm.Tx) {
				seen := 0
				q.All(tx)(func(int) bool {
					seen++
					return seen < limit
				})
				require.Equal(t, []int{limit, 4}, []int{seen, q.Len(tx)}, name)
			})
		}
	}
}

func TestTracesNameTheQueue(t *testing.T) {
	parts := map[string]string{"ring": "status head tail", "stack": "status top", "tree": "status content", "chain": "status first last in out"}
	for _, label := range []string{"queue", "jobs"} {
		for name, q := range shelves(t, 1) {
			if label != "queue" {
				require.Same(t, q, q.Label(label))
			}
			report := sim.Run(1, func(ctx context.Context) error {
				return stm.Do(ctx, func(tx *stm.Tx) error {
					_, _ = q.Put(tx, 1)
					_, _ = q.Take(tx)
					return stm.ErrRetry
				})
			})
			for part := range strings.FieldsSeq(parts[name]) {
				require.ErrorContains(t, report.Err, label+"."+part, name)
			}
		}
	}
}

func TestRingRefusesACapacityThatItsCursorsCannotCount(t *testing.T) {
	if strconv.IntSize == 32 {
		t.Skip("no int is that large")
	}
	require.PanicsWithValue(t, "queue: capacity is 9223372036854775807, limit is 2147483647", func() {
		queue.FIFO(math.MaxInt, queue.Wait[int]())
	})
}

func TestRemovedAndDroppedValuesAreCollected(t *testing.T) {
	type big struct{ _ [1 << 10]byte }
	byNothing := func(a, b *big) int { return 0 }
	names := map[weak.Pointer[big]]string{}
	all := map[string]*queue.Queue[*big]{
		"ring":  queue.FIFO(3, queue.DropOldest[*big]()),
		"stack": queue.LIFO(3, queue.DropOldest[*big]()),
		"tree":  queue.Priority(3, byNothing, queue.DropOldest[*big]()),
		"chain": queue.Unbounded[*big](new(queue.Gauge)),
	}
	for name, q := range all {
		place, err := stm.Atomically(t.Context(), q.Reserve) // so that a new value does not overwrite the dropped one
		require.NoError(t, err)
		for range 3 {
			v := new(big)
			names[weak.Make(v)] = name
			_, err := prop.Send(t.Context(), q, v)
			require.NoError(t, err)
		}
		inTx(t, place.Release)
		inTx(t, func(tx *stm.Tx) { q.Remove(tx, func(*big) bool { return true }) })
	}
	runtime.GC()
	runtime.GC() // empties the sync.Pools
	for v, name := range names {
		require.Nil(t, v.Value(), name)
	}
	runtime.KeepAlive(all)
}
