package loadcache

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Config is cache.Config, which documents the fields.
type Config[V any] struct {
	Capacity    int
	TTL         time.Duration
	Weigh       func(V) int
	LoadTimeout time.Duration
	LoadsMax    int
}

const (
	loadTimeoutDefault = time.Minute
	loadsMaxDefault    = 1024
)

// Cache maps keys to loaded values. Make one with New or NewIn.
type Cache[K comparable, V any] struct {
	cfg     Config[V]
	stored  *stm.Var[entries[K, V]]
	flights *stm.Var[persist.Trie[K, *flight[V]]]
	loader  *loader // nil without a scope
}

// entries is an immutable set of stored values. All have one TTL, so the oldest expires first.
type entries[K comparable, V any] struct {
	byKey  persist.Trie[K, *entry[K, V]]
	byAge  persist.Seq[*entry[K, V]]
	weight int
}

type entry[K comparable, V any] struct {
	key     K
	value   V
	seq     uint64
	weight  int
	expires time.Time
}

// NewIn returns an empty cache whose loads run under a daemon of s.
func NewIn[K comparable, V any](ctx context.Context, s *registry.Scope, cfg Config[V]) *Cache[K, V] {
	cfg.LoadTimeout = cmp.Or(cfg.LoadTimeout, loadTimeoutDefault)
	c := New[K](cfg)
	c.loader = startLoader(ctx, s, cmp.Or(cfg.LoadsMax, loadsMaxDefault))
	return c
}

// New returns an empty cache whose loads run on their callers.
func New[K comparable, V any](cfg Config[V]) *Cache[K, V] {
	if cfg.Capacity < 1 || cfg.TTL <= 0 {
		panic(fmt.Sprintf("cache: Capacity is %d and TTL is %v, both must be positive", cfg.Capacity, cfg.TTL))
	}
	if cfg.LoadTimeout < 0 || cfg.LoadsMax < 0 {
		panic(fmt.Sprintf("cache: LoadTimeout is %v and LoadsMax is %d, minimum is 0", cfg.LoadTimeout, cfg.LoadsMax))
	}
	// The random seed resists chosen keys. A simulation cannot observe it: no trie is iterated.
	seed := maphash.MakeSeed()
	hash := func(key K) uint64 { return maphash.Comparable(seed, key) }
	empty := entries[K, V]{byKey: persist.NewTrie[K, *entry[K, V]](hash)}
	return &Cache[K, V]{
		cfg:     cfg,
		stored:  stm.NewVar(empty).Label("cache"),
		flights: stm.NewVar(persist.NewTrie[K, *flight[V]](hash)).Label("cache.loads"),
	}
}

// Peek returns the value stored for key, unless it has expired. It loads nothing.
func (c *Cache[K, V]) Peek(tx *stm.Tx, key K) (v V, ok bool) {
	if e, ok := c.stored.Get(tx).byKey.Get(key); ok && !env.Reached(tx, e.expires) {
		return e.value, true
	}
	return v, false
}

// Len returns how many entries take up memory, including expired ones.
func (c *Cache[K, V]) Len(tx *stm.Tx) int { return c.stored.Get(tx).byKey.Len() }

// Forget removes key, so that the next Get loads it again. A load in progress still answers the
// callers waiting for it, but its value is not stored.
func (c *Cache[K, V]) Forget(tx *stm.Tx, key K) {
	c.stored.Set(tx, c.stored.Get(tx).without(key))
	c.flights.Set(tx, c.flights.Get(tx).Delete(key))
}

func (s entries[K, V]) without(key K) entries[K, V] {
	if e, ok := s.byKey.Get(key); ok {
		s.byKey, s.byAge, s.weight = s.byKey.Delete(key), s.byAge.Delete(e.seq), s.weight-e.weight
	}
	return s
}

// weigh returns the weight of a load's value, or 0 beside an error.
func (c *Cache[K, V]) weigh(v V, err error) int {
	switch {
	case err != nil:
		return 0
	case c.cfg.Weigh == nil:
		return 1
	}
	return max(1, c.cfg.Weigh(v))
}

func (c *Cache[K, V]) store(tx *stm.Tx, key K, v V, weight int) {
	if weight > c.cfg.Capacity {
		return
	}
	s, now := c.stored.Get(tx).without(key), env.Time(tx)
	byKey, oldest := s.byKey.Edit(), s.byAge.Hi()
	for seq, e := range s.byAge.All() {
		if weight <= c.cfg.Capacity-s.weight && now.Before(e.expires) {
			oldest = seq
			break
		}
		byKey.Delete(e.key)
		s.byAge = s.byAge.Delete(seq) // Drop alone would keep the value reachable
		s.weight -= e.weight
	}
	e := &entry[K, V]{key, v, s.byAge.Hi(), weight, now.Add(c.cfg.TTL)}
	byKey.Set(key, e)
	c.stored.Set(tx, entries[K, V]{byKey.Trie(), s.byAge.Drop(oldest).Append(e), s.weight + weight})
}
