package facts

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm/persist"
)

// goneIDs holds the IDs of the last facts that have left a pool. It is immutable.
type goneIDs struct {
	order persist.Seq[chain.Hash] // oldest first
	set   persist.Trie[chain.Hash, struct{}]
}

func (g goneIDs) has(id chain.Hash) bool {
	_, ok := g.set.Get(id)
	return ok
}

// with returns the set with one more ID, and without its oldest if it would exceed limit.
func (g goneIDs) with(id chain.Hash, limit int) goneIDs {
	if g.has(id) { // a fact can be added again and leave again
		return g
	}
	g = goneIDs{g.order.Append(id), g.set.Set(id, struct{}{})}
	if g.order.Len() > limit {
		for n, oldest := range g.order.All() {
			return goneIDs{g.order.Drop(n + 1), g.set.Delete(oldest)}
		}
	}
	return g
}
