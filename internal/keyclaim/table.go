package keyclaim

import (
	"hash/maphash"
	"iter"
	"runtime"
	"slices"
	"sync"
	"weak"
)

// claims has all claims of the process.
var claims = table{seed: maphash.MakeSeed(), byStore: map[uint64][]weak.Pointer[Claim]{}}

// table keeps no claim, store or simulation from being collected. A crashed simulation releases nothing, and
// the runtime reports no leak of a goroutine that a global can reach.
type table struct {
	seed    maphash.Seed
	mu      sync.Mutex
	byStore map[uint64][]weak.Pointer[Claim] // by a hash of the store
}

// entry lists a claim for one of its places.
type entry struct {
	hash  uint64
	claim weak.Pointer[Claim]
}

func (t *table) entryOf(c *Claim, p place) entry {
	return entry{maphash.Comparable(t.seed, p.store), weak.Make(c)}
}

// add gives c all the wanted places, or none.
func (t *table) add(c *Claim, wanted []place) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.released { // its module's start has been given up, and has not noticed yet
		return nil
	}
	for _, p := range wanted {
		for holder, held := range t.overlapping(p) {
			if holder.refuses(c) {
				return c.refusal(p, held, holder)
			}
		}
	}
	for _, p := range wanted {
		e := t.entryOf(c, p)
		t.byStore[e.hash] = append(t.byStore[e.hash], e.claim)
		c.places = append(c.places, p)
		c.cleanups = append(c.cleanups, runtime.AddCleanup(c, t.collect, e))
	}
	return nil
}

// overlapping yields the claims that have keys of p, each with that place. The caller holds the lock.
func (t *table) overlapping(p place) iter.Seq2[*Claim, place] {
	return func(yield func(*Claim, place) bool) {
		for _, pointer := range t.byStore[maphash.Comparable(t.seed, p.store)] {
			other := pointer.Value()
			if other == nil {
				continue
			}
			if i := slices.IndexFunc(other.places, p.overlaps); i >= 0 && !yield(other, other.places[i]) {
				return
			}
		}
	}
}

func (t *table) release(c *Claim) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, p := range c.places {
		c.cleanups[i].Stop()
		t.remove(t.entryOf(c, p))
	}
	c.released, c.places, c.cleanups = true, nil, nil
}

// collect removes the entry of a claim that was never released.
func (t *table) collect(e entry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.remove(e)
}

func (t *table) remove(e entry) {
	t.byStore[e.hash] = slices.DeleteFunc(t.byStore[e.hash], func(p weak.Pointer[Claim]) bool { return p == e.claim })
	if len(t.byStore[e.hash]) == 0 {
		delete(t.byStore, e.hash)
	}
}
