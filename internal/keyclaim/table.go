package keyclaim

import (
	"hash/maphash"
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
	byStore map[uint64][]weak.Pointer[Claim] // by a hash of the world and the store
}

// entry is the place of a claim in the table.
type entry struct {
	hash  uint64
	claim weak.Pointer[Claim]
}

// add enters c, unless it conflicts with another claim.
func (t *table) add(c *Claim) error {
	c.entry = entry{maphash.Comparable(t.seed, [2]any{c.world, c.store}), weak.Make(c)}
	t.mu.Lock()
	defer t.mu.Unlock()
	others := t.byStore[c.entry.hash]
	for _, other := range others {
		if err := c.conflict(other.Value()); err != nil {
			return err
		}
	}
	t.byStore[c.entry.hash] = append(others, c.entry.claim)
	c.cleanup = runtime.AddCleanup(c, t.remove, c.entry)
	return nil
}

func (t *table) remove(e entry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byStore[e.hash] = slices.DeleteFunc(t.byStore[e.hash], func(p weak.Pointer[Claim]) bool { return p == e.claim })
	if len(t.byStore[e.hash]) == 0 {
		delete(t.byStore, e.hash)
	}
}
