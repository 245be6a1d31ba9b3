package proptest_test

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/prop/proptest"
	"github.com/synodkit/synod/sync/queue"
)

// A kit makes the primitive, whose Props say what to check. A test calls Run, which is Check with a subtest.
func ExampleKit() {
	kit := proptest.Kit{
		Name: "priority queue",
		New: func(_ context.Context, sources int) (prop.Sink[int], []proptest.Source) {
			q := queue.Priority(3, proptest.ByClass, queue.Wait[int]())
			return q, proptest.Same(sources, q)
		},
	}
	simulate := func(seed uint64, scenario func(context.Context) error) (uint64, error) {
		report := sim.Run(seed, scenario)
		return report.Hash, report.Err
	}
	fmt.Println(kit.Check(simulate, 5))
	// Output: <nil>
}

// The source of this primitive does not take from its sink. One seed's sequence of operations finds that.
func ExampleKit_Sequence() {
	kit := proptest.Kit{
		Name: "two queues",
		New: func(_ context.Context, sources int) (prop.Sink[int], []proptest.Source) {
			in, out := queue.FIFO(3, queue.Wait[int]()), queue.FIFO(3, queue.Wait[int]())
			return in, slices.Repeat([]proptest.Source{proptest.Plain(out)}, sources)
		},
	}
	fmt.Println("found:", kit.Sequence(context.Background(), proptest.Choices(1)) != nil)
	// Output: found: true
}

// Turns checks that a lock serves its callers in the order of their arrival.
func ExampleTurns() {
	report := sim.Run(1, func(ctx context.Context) error {
		lock := gate.NewSemaphore(1)
		enter := func(ctx context.Context) error { return lock.Acquire(ctx, 1) }
		leave := func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				lock.Release(tx, 1)
				return nil
			})
		}
		return proptest.Turns(ctx, enter, leave)
	})
	fmt.Println(report.Err)
	// Output: <nil>
}
