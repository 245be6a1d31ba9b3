package gate

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Leases are locks on keys that end by themselves. Who works on some keys keeps others away from them for as long as that should
// take; if it takes longer, others may begin too. So they save double work and exclude nothing: what must not be done
// twice needs a lock. Nobody waits in line for a key, and who takes a lease looks first at what is held.
type Leases[K comparable] struct {
	all  *stm.Var[leaseSet[K]]
	seed maphash.Seed
}

// leaseSet is the leases that have not been released. It is immutable. The newest are in a list,
// which is the cheapest for a few leases of many keys each. Older ones are in an index, which takes
// up to listedMax additions and removals at a time, so that they share the copying of its nodes.
type leaseSet[K comparable] struct {
	listed   []*Lease[K]
	indexed  *leaseIndex[K]
	released []*Lease[K] // still in the index
	taken    uint64      // leases so far; numbers them
}

const listedMax = 16

// Lease is a number of keys, and the time for which they are held.
type Lease[K comparable] struct {
	keys  []K            // distinct
	set   map[K]struct{} // of keys, if there are more than searchedMax
	until time.Time

	indexedIn stm.Var[*Leases[K]] // nil while the lease is listed, and after its release
	number    uint64
}

// searchedMax is the number of keys up to which a search is cheaper than a map.
const searchedMax = 8

func newLease[K comparable](until time.Time, keys []K) *Lease[K] {
	l := &Lease[K]{keys: make([]K, 0, len(keys)), until: until}
	l.indexedIn.Init(nil)
	if len(keys) > searchedMax {
		l.set = make(map[K]struct{}, len(keys))
	}
	for _, k := range keys {
		if l.has(k) {
			continue
		}
		if l.keys = append(l.keys, k); l.set != nil {
			l.set[k] = struct{}{}
		}
	}
	return l
}

func (l *Lease[K]) has(k K) bool {
	if l.set == nil {
		return slices.Contains(l.keys, k)
	}
	_, ok := l.set[k]
	return ok
}

// NewLeases makes an empty set. The name is that of its Var, in dumps.
func NewLeases[K comparable](name string) *Leases[K] {
	return &Leases[K]{stm.NewVar(leaseSet[K]{}).Label(name), maphash.MakeSeed()}
}

// Until is when the lease ends by itself.
func (l *Lease[K]) Until() time.Time { return l.until }

// Take holds keys from now on for d, also those that somebody else holds. A lease of no keys holds nothing.
func (l *Leases[K]) Take(tx *stm.Tx, d time.Duration, keys ...K) *Lease[K] {
	mine := newLease(env.Time(tx).Add(d), keys)
	all := l.all.Get(tx)
	if len(all.listed) == listedMax {
		for _, x := range all.listed {
			x.indexedIn.Set(tx, l)
		}
		all.indexed = all.indexed.changed(l.seed, all.released, all.listed)
		all.listed, all.released = nil, nil
	}
	mine.number = all.taken
	all.listed, all.taken = slices.Concat(all.listed, []*Lease[K]{mine}), all.taken+1
	l.all.Set(tx, all)
	return mine
}

// Held tells of each key whether a lease holds it. A transaction that then waits runs again when a key that it
// found held becomes free, and at every Take and Release. What it returns is for this transaction, and does not know
// of leases taken after.
func (l *Leases[K]) Held(tx *stm.Tx) func(k K) bool {
	all := l.all.Get(tx)
	live := make([]*Lease[K], 0, len(all.listed))
	for _, x := range all.listed {
		if !env.Reached(tx, x.until) {
			live = append(live, x)
		}
	}
	return func(k K) bool {
		//stmvet:ok the result is documented to be for this transaction only
		if x := all.indexed.longest(k, all.released); x != nil && !env.Reached(tx, x.until) {
			return true
		}
		return slices.ContainsFunc(live, func(x *Lease[K]) bool { return x.has(k) })
	}
}

// Release ends a lease, if it has not been before. Each must be released, also one whose time is over: until then it is
// remembered.
func (l *Leases[K]) Release(tx *stm.Tx, mine *Lease[K]) {
	all := l.all.Get(tx)
	switch i := slices.Index(all.listed, mine); {
	case i >= 0:
		all.listed = slices.Delete(slices.Clone(all.listed), i, i+1)
	case mine != nil && mine.indexedIn.Get(tx) == l:
		mine.indexedIn.Set(tx, nil)
		all.released = slices.Concat(all.released, []*Lease[K]{mine})
		if n := len(all.released); n > listedMax || n == all.indexed.size {
			all.indexed, all.released = all.indexed.changed(l.seed, all.released, nil), nil
		}
	default:
		return
	}
	l.all.Set(tx, all)
}

// Len is how many leases there are that have not been released.
func (l *Leases[K]) Len(tx *stm.Tx) int {
	all := l.all.Get(tx)
	if all.indexed == nil {
		return len(all.listed)
	}
	return len(all.listed) + all.indexed.size - len(all.released)
}
