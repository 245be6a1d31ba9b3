package loadcache

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// ring has keys whose loads each work for a time, and then ask for the next key. The keys take turns at the caches.
type ring struct {
	caches []*Cache[int, int]
	keys   int
	work   time.Duration
	loads  int
}

func (r *ring) get(ctx context.Context, key int) (int, error) {
	return r.caches[key%len(r.caches)].Get(ctx, key, func(ctx context.Context) (int, error) {
		r.loads++
		if err := env.Sleep(ctx, r.work); err != nil {
			return 0, err
		}
		return r.get(ctx, (key+1)%r.keys)
	})
}

func TestEveryCallerOfACycleGetsAnError(t *testing.T) {
	for _, c := range []struct{ keys, callers, loadsMax int }{{1, 1, 0}, {2, 1, 0}, {2, 2, 0}, {5, 3, 0}, {5, 5, 1}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			require.NoError(t, served(Config[int]{LoadsMax: c.loadsMax}, func(ctx context.Context, cache *Cache[int, int]) error {
				other := New[int](Config[int]{Capacity: 10, TTL: time.Hour})
				r := &ring{caches: []*Cache[int, int]{cache, other}, keys: c.keys, work: time.Second}
				err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
					for key := range c.callers {
						s.Go("caller", func(ctx context.Context) error {
							_, err := r.get(ctx, key)
							assert.ErrorIs(t, err, errCycle)
							return nil
						})
					}
					return nil
				})
				assert.Equal(t, c.keys, r.loads)
				assert.Zero(t, other.flights.Load(ctx).Len())
				return err
			}))
		})
	}
}

// With the longer work, the first load has timed out before the last one asks for its key.
func TestCycleEndsAfterItsCallerHasLeft(t *testing.T) {
	for _, work := range []time.Duration{2 * time.Second, 50 * time.Second} {
		require.NoError(t, served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
			r := &ring{caches: []*Cache[int, int]{c}, keys: 3, work: work}
			short, cancel := env.WithTimeout(ctx, time.Second)
			defer cancel()
			_, _ = r.get(short, 0)
			err := env.Sleep(ctx, time.Hour)
			assert.Equal(t, 3, r.loads)
			return err
		}))
	}
}

func TestLoadsThatShareAKeyAreNoCycle(t *testing.T) {
	require.NoError(t, served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
		loads := 0
		var get func(ctx context.Context, key int) (int, error)
		get = func(ctx context.Context, key int) (int, error) {
			return c.Get(ctx, key, func(ctx context.Context) (int, error) {
				loads++
				return 0, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					for lower := range key {
						s.Go("lower", func(ctx context.Context) error { _, err := get(ctx, lower); return err })
					}
					return env.Sleep(ctx, time.Second)
				})
			})
		}
		_, err := get(ctx, 7)
		assert.Equal(t, 8, loads)
		return err
	}))
}

func TestLoadMayAskAnotherCacheForItsKey(t *testing.T) {
	require.NoError(t, served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
		other := New[int](Config[int]{Capacity: 10, TTL: time.Hour})
		_, err := c.Get(ctx, 1, func(ctx context.Context) (int, error) {
			return other.Get(ctx, 1, func(context.Context) (int, error) { return 0, nil })
		})
		return err
	}))
}

func TestTaskThatALoadLeavesBehindMayRefreshItsKey(t *testing.T) {
	require.NoError(t, served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
		kept := ctx
		load := func(ctx context.Context) (int, error) {
			kept = env.WithoutCancel(ctx)
			return 0, nil
		}
		for range 2 {
			if _, err := c.Get(kept, 1, load); err != nil {
				return err
			}
			if err := env.Sleep(ctx, 2*time.Hour); err != nil {
				return err
			}
		}
		return nil
	}))
}

// The first page reads the second ahead. That needs the first, which has left the cache by then.
func TestLoadThatHasSucceededIsInNoCycle(t *testing.T) {
	require.NoError(t, served(Config[int]{}, func(ctx context.Context, c *Cache[int, int]) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			second := func(ctx context.Context) (int, error) {
				if err := env.Sleep(ctx, time.Minute); err != nil {
					return 0, err
				}
				stm.Commit(ctx, func(tx *stm.Tx) { c.Forget(tx, 1) })
				return c.Get(ctx, 1, loadFor(0, 1))
			}
			_, err := c.Get(ctx, 1, func(loading context.Context) (int, error) {
				s.Go("ahead", func(context.Context) error {
					_, err := c.Get(env.WithoutCancel(loading), 2, second)
					return err
				})
				return 1, env.Sleep(loading, time.Second)
			})
			return err
		})
	}))
}
