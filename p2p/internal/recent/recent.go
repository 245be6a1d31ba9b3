package recent

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm/persist"
)

// Min is the least limit of a set. An echo returns after all that was under way before it, which is up to two
// windows of package facts in each direction of each link, however few messages the node holds.
const Min = 1 << 16

// key is the first half of an ID.
type key [16]byte

// IDs is a set of the newest IDs. The zero value is empty.
type IDs struct {
	order persist.Seq[key] // oldest first
	set   persist.Trie[key, struct{}]
	limit int // the highest that With was given
}

// Has reports whether the set remembers an ID.
func (s IDs) Has(id chain.Hash) bool {
	_, ok := s.set.Get(key(id[:]))
	return ok
}

// With returns the set with one more ID. That lacks the oldest if it would exceed both [Min] and the highest
// limit so far.
func (s IDs) With(id chain.Hash, limit int) IDs {
	s.limit = max(s.limit, limit, Min)
	if s.Has(id) { // a second entry would outlast the first in order, but not in set
		return s
	}
	s.order, s.set = s.order.Append(key(id[:])), s.set.Set(key(id[:]), struct{}{})
	if s.order.Len() > s.limit {
		oldest, _ := s.order.Get(s.order.Lo())
		s.order, s.set = s.order.Drop(s.order.Lo()+1), s.set.Delete(oldest)
	}
	return s
}
