package cache

import (
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// flight is the load of one key, shared by its callers.
type flight[V any] struct {
	callers *stm.Var[int] // meaningful until there is a result
	loading *stm.Var[bool]
	result  *stm.Var[*result[V]]
	idle    *stm.Cond // nobody is loading: there is a result, or a waiter must take over
}

type result[V any] struct {
	value V
	err   error
}

func newFlight[V any]() *flight[V] {
	f := &flight[V]{callers: stm.NewVar(1), loading: stm.NewVar(true).Label("cache.loading"), result: stm.NewVar[*result[V]](nil)}
	f.idle = stm.NewCond(func(tx *stm.Tx) bool { return !f.loading.Get(tx) })
	return f
}

// Get returns the value stored for key. Otherwise it waits for the load in progress, or calls load
// with ctx and stores the result. It returns the error of the load, or of ctx if that ends a wait.
func (c *Cache[K, V]) Get(ctx context.Context, key K, load func(ctx context.Context) (V, error)) (V, error) {
	if same := key; same != key { // a NaN could be neither found nor evicted
		return load(ctx)
	}
	at, err := stm.Query(ctx, func(tx *stm.Tx) lookup[V] { return c.join(tx, key) })
	if err != nil || at.flight == nil {
		return at.value, err
	}
	if !at.first {
		r, err := stm.Atomically(ctx, at.flight.await)
		if err != nil {
			commit(ctx, func(tx *stm.Tx) { c.leave(tx, key, at.flight) })
			return at.value, err
		}
		if r != nil {
			return r.value, r.err
		}
	}
	return c.lead(ctx, key, at.flight, load)
}

// lookup is a stored value, or else the flight that the caller has joined or, if first, begun.
type lookup[V any] struct {
	value  V
	flight *flight[V]
	first  bool
}

func (c *Cache[K, V]) join(tx *stm.Tx, key K) lookup[V] {
	if v, ok := c.Peek(tx, key); ok {
		return lookup[V]{value: v}
	}
	flights := c.flights.Get(tx)
	f, ok := flights.Get(key)
	if ok {
		f.callers.Set(tx, f.callers.Get(tx)+1)
	} else {
		f = newFlight[V]()
		c.flights.Set(tx, flights.Set(key, f))
	}
	return lookup[V]{flight: f, first: !ok}
}

// await returns the flight's result, or nil if the caller has taken over the load.
func (f *flight[V]) await(tx *stm.Tx) (*result[V], error) {
	if !f.idle.Holds(tx) {
		return nil, stm.ErrRetry
	}
	r := f.result.Get(tx)
	if r == nil {
		f.loading.Set(tx, true)
	}
	return r, nil
}

// lead runs load and publishes its result. After a cancellation or a panic it hands the flight on.
func (c *Cache[K, V]) lead(ctx context.Context, key K, f *flight[V], load func(context.Context) (V, error)) (V, error) {
	var r *result[V]
	weight := 1
	defer commit(ctx, func(tx *stm.Tx) {
		f.loading.Set(tx, false)
		f.result.Set(tx, r)
		if r == nil {
			c.leave(tx, key, f)
		} else if c.remove(tx, key, f) && r.err == nil {
			c.store(tx, key, r.value, weight)
		}
	})
	v, err := load(ctx)
	if err == nil && c.cfg.Weigh != nil {
		weight = max(1, c.cfg.Weigh(v))
	}
	if err == nil || !ended(ctx) {
		r = &result[V]{v, err}
	}
	return v, err
}

// ended reports whether ctx has ended or is past its deadline. A connection that was given the same
// deadline can fail before the context's timer fires.
func ended(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !env.Now(ctx).Before(deadline)
}

func (c *Cache[K, V]) leave(tx *stm.Tx, key K, f *flight[V]) {
	left := f.callers.Get(tx) - 1
	if f.callers.Set(tx, left); left == 0 {
		c.remove(tx, key, f)
	}
}

// remove unlists f, and reports whether it was still the key's flight.
func (c *Cache[K, V]) remove(tx *stm.Tx, key K, f *flight[V]) bool {
	flights := c.flights.Get(tx)
	listed, _ := flights.Get(key)
	if listed == f {
		c.flights.Set(tx, flights.Delete(key))
	}
	return listed == f
}

// commit runs a transaction that never waits, and so cannot fail.
func commit(ctx context.Context, body func(tx *stm.Tx)) {
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { body(tx); return nil })
}
