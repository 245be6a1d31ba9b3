package cache

import (
	"context"
	"time"

	"github.com/synodkit/synod/internal/loadcache"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Config configures a Cache. Capacity and TTL are required.
type Config[V any] struct {
	// Capacity is the most entries, or with Weigh the most total weight. A value heavier than that
	// goes to the callers waiting for it but is not stored.
	Capacity int
	// TTL is how long a value is kept after its load has finished.
	TTL time.Duration
	// Weigh returns the weight of a value, such as its bytes. Every value weighs at least 1.
	Weigh func(V) int

	// LoadTimeout is how long a load goes on after its caller has left. The default is one minute.
	LoadTimeout time.Duration
	// LoadsMax is how many loads run on tasks of the cache at once. Further loads run on their
	// callers, and end with them. The default is 1,024.
	LoadsMax int
}

// Cache maps keys to loaded values. Make one with New.
type Cache[K comparable, V any] struct{ inner *loadcache.Cache[K, V] }

// New returns an empty cache whose loads run under a daemon of s. Once s is cancelled or has closed,
// the cache still works, but each load runs on its caller.
//
// Acquire what the loads use before you call New. A later resource of s is released while loads may still run.
func New[K comparable, V any](ctx context.Context, s *registry.Scope, cfg Config[V]) *Cache[K, V] {
	return &Cache[K, V]{loadcache.NewIn[K](ctx, s, loadcache.Config[V](cfg))}
}

// Get returns the value stored for key. Otherwise it waits for the load in progress, or starts load
// and stores the result. It returns the error of the load, or of ctx if that ends the wait.
//
// load can outlive the call, so it must use nothing that is valid only until Get returns. Its context
// has the values of ctx, but neither its deadline nor its end.
func (c *Cache[K, V]) Get(ctx context.Context, key K, load func(ctx context.Context) (V, error)) (V, error) {
	return c.inner.Get(ctx, key, load)
}

// Peek returns the value stored for key, unless it has expired. It loads nothing.
func (c *Cache[K, V]) Peek(tx *stm.Tx, key K) (v V, ok bool) { return c.inner.Peek(tx, key) }

// Len returns how many entries take up memory, including expired ones.
func (c *Cache[K, V]) Len(tx *stm.Tx) int { return c.inner.Len(tx) }

// Forget removes key, so that the next Get loads it again. A load in progress still answers the
// callers waiting for it, but its value is not stored.
func (c *Cache[K, V]) Forget(tx *stm.Tx, key K) { c.inner.Forget(tx, key) }
