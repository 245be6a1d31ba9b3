package prop_test

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"testing"
	"time"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/tmap"
	"github.com/synodkit/synod/sync/cache"
	"github.com/synodkit/synod/sync/cell"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/gate"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
	"github.com/synodkit/synod/sync/topic"
)

// parcel is too large to share its allocation with another one.
type parcel = *[64]byte

// keyOf returns a key that shares the memory of v, so that a key that is kept counts too.
func keyOf(v parcel) string { return unsafe.String(&v[0], len(v)) }

// passage moves one value through a container.
type passage func(context.Context, parcel) error

// No container that is still in use keeps the values that have passed through it.
func TestContainersForget(t *testing.T) {
	const values, keptMax = 1000, 32
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		for name, pass := range containers(t, s) {
			passed := make([]weak.Pointer[[64]byte], values)
			for i := range passed {
				v := new([64]byte)
				copy(v[:], strconv.Itoa(i))
				passed[i] = weak.Make(v)
				require.NoError(t, pass(ctx, v), name)
			}
			runtime.GC()
			runtime.GC() // empties the sync.Pools
			kept := 0
			for _, v := range passed {
				if v.Value() != nil {
					kept++
				}
			}
			if kept > keptMax {
				t.Errorf("%s keeps %d of %d values, limit is %d", name, kept, values, keptMax)
			}
			runtime.KeepAlive(pass)
		}
		return nil
	}))
}

func containers(t *testing.T, s *registry.Scope) map[string]passage {
	equal := func(_, _ parcel) int { return 0 }
	watch := cell.NewWatch[parcel](nil)
	news := topic.New[parcel](4)
	subscribe := func() *topic.Subscription[parcel] {
		sub, err := stm.Query(t.Context(), func(tx *stm.Tx) *topic.Subscription[parcel] { return news.Subscribe(tx, 4) })
		require.NoError(t, err)
		t.Cleanup(func() { runtime.KeepAlive(sub) })
		return sub
	}
	subscribe() // never reads
	stuck := runningPool(t, s, true)
	require.NoError(t, sendOnly(stuck)(t.Context(), nil))
	loaded := cache.New[string](t.Context(), s, cache.Config[parcel]{Capacity: 4, TTL: time.Hour})

	return map[string]passage{
		"FIFO":                   through(t, queue.FIFO(4, queue.Wait[parcel]())),
		"large FIFO":             through(t, queue.FIFO(4096, queue.Wait[parcel]())),
		"LIFO":                   through(t, queue.LIFO(4, queue.Wait[parcel]())),
		"Priority":               through(t, queue.Priority(4, equal, queue.Wait[parcel]())),
		"Unbounded":              through(t, queue.Unbounded[parcel](new(queue.Gauge))),
		"DropOldest":             sendOnly(queue.FIFO(4, queue.DropOldest[parcel]())),
		"EvictLeast":             sendOnly(queue.FIFO(4, queue.EvictLeast(equal))),
		"FairShare":              through(t, queue.FIFO(4, queue.FairShare(func(parcel) int { return 0 }))),
		"MVar":                   through(t, cell.NewMVar[parcel]()),
		"Mailbox":                through(t, cell.NewMailbox(4, keyOf, func(_, v parcel) parcel { return v })),
		"Watch":                  between(t, watch, watch.Reader()),
		"Topic":                  between(t, news, subscribe()),
		"Batcher":                through(t, pipeline.NewBatcher(pipeline.BatchConfig[parcel]{Size: 1, Delay: time.Second})),
		"ordered Pool":           through(t, runningPool(t, s, false)),
		"unordered Pool":         through(t, runningPool(t, s, true)),
		"Pool with a stuck call": through(t, stuck),
		"Chan":                   throughChan(s),
		"Map":                    throughMap(),
		"Leases":                 throughLeases(),
		"Cache": func(ctx context.Context, v parcel) error {
			_, err := loaded.Get(ctx, keyOf(v), returning(v))
			return err
		},
		"Fork": func(ctx context.Context, v parcel) error {
			_, err := registry.Fork(s, "task", returning(v)).Wait(ctx)
			return err
		},
		"All": func(ctx context.Context, v parcel) error {
			_, err := event.All(ctx, s.Go, returning(v))
			return err
		},
	}
}

func returning(v parcel) func(context.Context) (parcel, error) {
	return func(context.Context) (parcel, error) { return v, nil }
}

// runningPool returns a pool with idle workers, whose call for nil lasts until s closes.
func runningPool(t *testing.T, s *registry.Scope, unordered bool) *pipeline.Pool[parcel, parcel] {
	config := pipeline.PoolConfig{Workers: 4, Capacity: 4, Unordered: unordered}
	pool := pipeline.NewPool(config, func(ctx context.Context, v parcel) (parcel, error) {
		if v == nil {
			<-ctx.Done()
		}
		return v, nil
	})
	require.NoError(t, s.Daemon(t.Context(), "pool", func(ctx context.Context, ready func()) error {
		ready()
		return pool.Run(ctx)
	}))
	return pool
}

func sendOnly(sink prop.Sink[parcel]) passage {
	return func(ctx context.Context, v parcel) error {
		_, err := prop.Send(ctx, sink, v)
		return err
	}
}

// between also leaves behind a consumer that has found the source empty, and never looks again.
func between[T any](t *testing.T, sink prop.Sink[parcel], source prop.Source[T]) passage {
	_, waiter, err := stm.Poll(t.Context(), func(tx *stm.Tx) error {
		_, err := source.Take(tx)
		tx.Check(err == nil)
		return nil
	})
	require.NoError(t, err)
	t.Cleanup(func() { runtime.KeepAlive(waiter) })
	return func(ctx context.Context, v parcel) error {
		if _, err := prop.Send(ctx, sink, v); err != nil {
			return err
		}
		_, err := prop.Recv(ctx, source)
		return err
	}
}

type container[T any] interface {
	prop.Sink[parcel]
	prop.Source[T]
}

func through[T any](t *testing.T, c container[T]) passage { return between[T](t, c, c) }

func throughChan(s *registry.Scope) passage {
	c := event.NewChan[parcel]()
	return func(ctx context.Context, v parcel) error {
		s.Go("send", func(ctx context.Context) error { return c.Send(ctx, v) })
		_, err := c.Recv(ctx)
		return err
	}
}

func throughMap() passage {
	m := tmap.New[string, parcel]()
	return func(ctx context.Context, v parcel) error {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			m.Set(tx, keyOf(v), v)
			return nil
		})
		return errors.Join(err, stm.Do(ctx, func(tx *stm.Tx) error {
			m.Delete(tx, keyOf(v))
			return nil
		}))
	}
}

func throughLeases() passage {
	leases := gate.NewLeases[string]("leases")
	return func(ctx context.Context, v parcel) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			leases.Release(tx, leases.Take(tx, time.Hour, keyOf(v)))
			return nil
		})
	}
}
