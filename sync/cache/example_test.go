package cache_test

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sync/cache"
)

func Example() {
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		heights := cache.New[string](ctx, s, cache.Config[int]{Capacity: 100, TTL: time.Hour})
		for range 2 {
			fmt.Println(heights.Get(ctx, "peer", func(context.Context) (int, error) {
				fmt.Println("loading")
				return 42, nil
			}))
		}
		return nil
	})
	if err != nil {
		fmt.Println(err)
	}
	// Output:
	// loading
	// 42 <nil>
	// 42 <nil>
}
