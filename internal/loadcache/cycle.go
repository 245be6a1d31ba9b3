package loadcache

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/synodkit/synod/stm"
)

// errCycle ends loads that need each other. They would otherwise wait for ever, or begin new loads for
// ever, since each that times out leaves its key to the next.
var errCycle = errors.New("cache: a load has asked for its own key, directly or through other loads")

// execution is one call of a load function, which a Get within that function finds in its context.
// It has no type parameters, since a cycle may pass through several caches.
type execution struct {
	target   any               // a target
	asker    *execution        // whose Get has begun this one, even if it has left since; or nil
	waiters  *stm.Var[waiters] // of its flight
	returned atomic.Bool
	loaded   atomic.Bool // it has returned a value, and so needs none of the loads that it has asked for
}

// target is what a load loads. A flight would not do, since a slow cycle outlasts its first flights.
type target[K comparable, V any] struct {
	cache *Cache[K, V]
	key   K
}

type executionKey struct{}

// askerOf returns the load that calls Get with ctx, or nil. A task that a load has left behind, such
// as one that refreshes the value, is no part of that load.
func askerOf(ctx context.Context) *execution {
	e, _ := ctx.Value(executionKey{}).(*execution)
	if e == nil || e.returned.Load() {
		return nil
	}
	return e
}

// tracked returns load with an execution in its context.
func (c *Cache[K, V]) tracked(key K, f *flight[V], asker *execution, load func(context.Context) (V, error)) func(context.Context) (V, error) {
	return func(ctx context.Context) (V, error) {
		e := &execution{target: target[K, V]{c, key}, asker: asker, waiters: f.waiters}
		defer e.returned.Store(true)
		v, err := load(context.WithValue(ctx, executionKey{}, e))
		e.loaded.Store(err == nil)
		return v, err
	}
}

// worksFor reports whether e loads the target, or a load of the target has asked for e's, however
// indirectly. It needs no transaction: each load joins a flight before it looks, so the last one
// that closes a cycle sees all of it.
func (e *execution) worksFor(ctx context.Context, target any, seen map[*execution]bool) bool {
	for ; e != nil && !e.loaded.Load(); e = e.asker {
		if e.target == target {
			return true
		}
		for w := range e.waiters.Load(ctx).sorted.All() {
			if w.asker == nil || seen[w.asker] {
				continue
			}
			seen[w.asker] = true
			if w.asker.worksFor(ctx, target, seen) {
				return true
			}
		}
	}
	return false
}
