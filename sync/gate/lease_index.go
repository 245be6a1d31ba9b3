package gate

import (
	"cmp"
	"hash/maphash"
	"slices"

	"github.com/synodkit/synod/stm/persist"
)

// leaseIndex finds leases by key. It is immutable, and nil is the empty index. Nothing that can be
// observed depends on the hashes.
type leaseIndex[K comparable] struct {
	byKey persist.Trie[K, leaseHolders[K]]
	size  int // leases
}

// leaseHolders is the leases of one key.
type leaseHolders[K comparable] struct {
	longest *Lease[K]
	others  *persist.Sorted[*Lease[K], struct{}] // longest first; nil until there is a second lease
}

func longestFirst[K comparable](a, b *Lease[K]) int {
	return cmp.Or(b.until.Compare(a.until), cmp.Compare(a.number, b.number))
}

// longest returns the lease of k that ends last and is not one of released, or nil.
func (x *leaseIndex[K]) longest(k K, released []*Lease[K]) *Lease[K] {
	if x == nil {
		return nil
	}
	h, _ := x.byKey.Get(k)
	if !slices.Contains(released, h.longest) {
		return h.longest
	}
	if h.others != nil {
		for l := range h.others.All() {
			if !slices.Contains(released, l) {
				return l
			}
		}
	}
	return nil
}

// changed returns the index without removed, which must be in it, and with added.
func (x *leaseIndex[K]) changed(seed maphash.Seed, removed, added []*Lease[K]) *leaseIndex[K] {
	if x == nil {
		hash := func(k K) uint64 { return maphash.Comparable(seed, k) }
		x = &leaseIndex[K]{byKey: persist.NewTrie[K, leaseHolders[K]](hash)}
	}
	size := x.size - len(removed) + len(added)
	if size == 0 {
		return nil
	}
	byKey := x.byKey.Edit()
	for _, l := range removed {
		for _, k := range l.keys {
			if h, _ := byKey.Get(k); h.others == nil || h.others.Len() == 0 {
				byKey.Delete(k)
			} else {
				byKey.Set(k, h.without(l))
			}
		}
	}
	for _, l := range added {
		for _, k := range l.keys {
			h, _ := byKey.Get(k)
			byKey.Set(k, h.with(l))
		}
	}
	return &leaseIndex[K]{byKey.Trie(), size}
}

func (h leaseHolders[K]) with(l *Lease[K]) leaseHolders[K] {
	if h.longest == nil {
		return leaseHolders[K]{longest: l}
	}
	if h.others == nil {
		h.others = new(persist.NewSorted[*Lease[K], struct{}](longestFirst[K]))
	}
	if longestFirst(l, h.longest) < 0 {
		h.longest, l = l, h.longest
	}
	return leaseHolders[K]{h.longest, new(h.others.Set(l, struct{}{}))}
}

// without removes one of at least two leases.
func (h leaseHolders[K]) without(l *Lease[K]) leaseHolders[K] {
	if l == h.longest {
		for next := range h.others.All() {
			h.longest, l = next, next
			break
		}
	}
	return leaseHolders[K]{h.longest, new(h.others.Delete(l))}
}
