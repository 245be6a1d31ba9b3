package cache_test

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/sync/cache"
)

func Example() {
	heights := cache.New[string](cache.Config[int]{Capacity: 100, TTL: time.Hour})
	for range 2 {
		fmt.Println(heights.Get(context.Background(), "peer", func(context.Context) (int, error) {
			fmt.Println("loading")
			return 42, nil
		}))
	}
	// Output:
	// loading
	// 42 <nil>
	// 42 <nil>
}
