package pipeline_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

// Values before a failure still reach the consumer.
func Example() {
	lines := pipeline.Values(slices.Values([]string{"1", "2", "3", "four", "5"}))
	numbers := pipeline.Map(lines, pipeline.PoolConfig{}, func(_ context.Context, s string) (int, error) { return strconv.Atoi(s) })
	pairs := pipeline.Batch(numbers, pipeline.BatchConfig[int]{Size: 2, Delay: time.Hour})
	err := pairs(context.Background(), func(pair []int) error {
		fmt.Println(pair)
		return nil
	})
	fmt.Println(errors.Is(err, strconv.ErrSyntax))
	// Output:
	// [1 2]
	// [3]
	// true
}

// At most two values are checked at once, and the first failure ends the loop.
func ExampleEach() {
	check := func(_ context.Context, port string) error {
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return fmt.Errorf("%s is no port", port)
		}
		return nil
	}
	for _, ports := range [][]string{{"22", "80", "443"}, {"22", "http", "443"}} {
		fmt.Println(pipeline.Each(context.Background(), pipeline.Values(slices.Values(ports)), 2, check))
	}
	// Output:
	// <nil>
	// http is no port
}

func ExamplePool() {
	squares := pipeline.NewPool(pipeline.PoolConfig{Workers: 3}, func(_ context.Context, n int) (int, error) { return n * n, nil })
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		s.Go("squares", squares.Run)
		for n := range 4 {
			if _, err := prop.Send(ctx, squares, n); err != nil {
				return err
			}
		}
		if err := stm.Do(ctx, func(tx *stm.Tx) error { squares.Close(tx); return nil }); err != nil {
			return err
		}
		return pipeline.From(squares)(ctx, func(n int) error { fmt.Print(n, " "); return nil })
	})
	fmt.Println(err)
	// Output: 0 1 4 9 <nil>
}

func ExampleBatcher() {
	ctx := context.Background()
	b := pipeline.NewBatcher(pipeline.BatchConfig[string]{Size: 2, Capacity: 10, Delay: time.Millisecond})
	for _, s := range []string{"a", "b", "c"} {
		_, _ = prop.Send(ctx, b, s) // there is room
	}
	fmt.Println(b.Next(ctx)) // full
	fmt.Println(b.Next(ctx)) // after the delay
	// Output:
	// [a b] <nil>
	// [c] <nil>
}
