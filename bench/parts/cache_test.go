//go:build unix

package parts

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/hashicorp/golang-lru/v2/expirable"
	"golang.org/x/sync/singleflight"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sync/cache"
)

func BenchmarkCache(b *testing.B) {
	const gets = 50_000
	for _, capacity := range []int{10_000, 100_000} {
		for _, load := range []struct {
			name    string
			callers int
			misses  bool
		}{{"hit", 1, false}, {"hit", 8, false}, {"miss", 1, true}, {"miss", 8, true}} {
			b.Run(fmt.Sprintf("%s/entries=%d/callers=%d", load.name, capacity, load.callers), func(b *testing.B) {
				scoped(b, func(ctx context.Context, s *registry.Scope) {
					ours := cache.New[int](ctx, s, cache.Config[int]{Capacity: capacity, TTL: time.Hour})
					lru := expirable.NewLRU[int, int](capacity, nil, time.Hour)
					var loads singleflight.Group

					// turn fills a cache, and returns a function that asks it for keys.
					turn := func(get func(key int)) func() {
						for key := range capacity {
							get(key)
						}
						unused := capacity
						return func() {
							share(gets, load.callers, func(_, i int) {
								if load.misses {
									get(unused + i)
								} else {
									get(rand.IntN(capacity))
								}
							})
							unused += gets
						}
					}
					alternate(b, gets, turn(func(key int) {
						must(ours.Get(ctx, key, func(context.Context) (int, error) { return key, nil }))
					}), turn(func(key int) {
						if _, found := lru.Get(key); found {
							return
						}
						_, err, _ := loads.Do(strconv.Itoa(key), func() (any, error) {
							lru.Add(key, key)
							return key, nil
						})
						check(err)
					}))
				})
			})
		}
	}
}
