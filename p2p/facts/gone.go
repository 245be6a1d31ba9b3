package facts

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm/persist"
)

// goneForEachHeld is how many IDs a pool remembers for each fact that it has held at once. A multiple of
// Limits.FactsMax would be unbounded for a pool that only BytesMax or Forget keeps small.
const goneForEachHeld = 4

// goneIDs holds the IDs of the last facts that have left a pool. It is immutable.
type goneIDs struct {
	order persist.Seq[chain.Hash] // oldest first
	set   persist.Trie[chain.Hash, struct{}]
	limit int // the highest that with was given
}

func (g goneIDs) has(id chain.Hash) bool {
	_, ok := g.set.Get(id)
	return ok
}

// with returns the set with one more ID, and without its oldest if it would exceed the highest limit so far.
func (g goneIDs) with(id chain.Hash, limit int) goneIDs {
	g.limit = max(g.limit, limit)
	if g.has(id) { // a fact can be added again and leave again
		return g
	}
	g.order, g.set = g.order.Append(id), g.set.Set(id, struct{}{})
	if g.order.Len() > g.limit {
		for n, oldest := range g.order.All() {
			return goneIDs{g.order.Drop(n + 1), g.set.Delete(oldest), g.limit}
		}
	}
	return g
}
