package mempool

import (
	"encoding/binary"
	"math/bits"
	"math/rand/v2"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// record is all that is known about one transaction. Immutable.
type record[X any] struct {
	// A search reads only these three, so they lie together.
	id     chain.Hash
	filter uint64     // has the bits of this record and all that follow, so that most searches end early
	next   *record[X] // in the bucket

	stage  Stage
	unsure bool      // of a Refused one: it may have run in a block that the pool has missed
	item   *item[X]  // of a Pending or Queued one
	local  *local[X] // in the journal
	end    *verdict  // of an Included or Refused one
}

// verdict is where a transaction was included or refused. Those of one block share it. Immutable.
type verdict struct {
	at  chain.Tip
	err error // Refused
}

func refusedAt(id chain.Hash, at chain.Tip, cause error) *verdict {
	return &verdict{at, &RefusedError{id, cause}}
}

func (r *record[X]) at() chain.Tip {
	if r.end == nil {
		return chain.Tip{}
	}
	return r.end.at
}

func (r *record[X]) err() error {
	if r.end == nil {
		return nil
	}
	return r.end.err
}

// filterBits are two bits that depend on other bytes of an id than its bucket does.
func filterBits(id *chain.Hash) uint64 { return 1<<(id[16]%64) | 1<<(id[17]%64) }

// link puts r, which nobody else has yet, in front of a list.
func (r *record[X]) link(next *record[X]) *record[X] {
	if r.next, r.filter = next, filterBits(&r.id); next != nil {
		r.filter |= next.filter
	}
	return r
}

// search returns the record of an id in the list that begins with r, or nil.
func (r *record[X]) search(id *chain.Hash) *record[X] {
	for bits := filterBits(id); r != nil && r.filter&bits == bits; r = r.next {
		if r.id == *id {
			return r
		}
	}
	return nil
}

// index finds records by id. Its buckets are Vars of their own, so that additions meet in few of them. Which bucket an id falls into is the
// pool's secret: nobody can make ids that share one.
type index[X any] struct {
	buckets []stm.Var[*record[X]]
	a, b    uint64
}

// bucketLoad is how many records a bucket holds when all limits are reached.
const bucketLoad = 8

func newIndex[X any](r *rand.Rand, most int) index[X] {
	ix := index[X]{buckets: make([]stm.Var[*record[X]], 1<<bits.Len(uint(most/bucketLoad))), a: r.Uint64(), b: r.Uint64()}
	for i := range ix.buckets {
		ix.buckets[i].Init(nil)
	}
	return ix
}

func (ix index[X]) bucket(id chain.Hash) *stm.Var[*record[X]] {
	hi, lo := bits.Mul64(binary.LittleEndian.Uint64(id[:])^ix.a, binary.LittleEndian.Uint64(id[8:])^ix.b)
	return &ix.buckets[(hi^lo)&uint64(len(ix.buckets)-1)]
}

// find is the record of an id, or nil.
func (ix index[X]) find(tx *stm.Tx, id chain.Hash) *record[X] {
	return ix.bucket(id).Get(tx).search(&id)
}

// preloadMax is how many buckets are preloaded together.
const preloadMax = 32

// preload reads the buckets of n ids, at most preloadMax, and the first record of each. Their cache
// misses then overlap, where those of one find after another would add up. The result means nothing.
//
//go:noinline
func (ix index[X]) preload(tx *stm.Tx, n int, id func(i int) *chain.Hash) (filters uint64) {
	var heads [preloadMax]*record[X]
	for i := range min(n, preloadMax) {
		heads[i] = ix.bucket(*id(i)).Get(tx)
	}
	for _, r := range heads {
		if r != nil {
			filters |= r.filter
		}
	}
	return filters
}

// put sets the record of an id. It keeps r.
func (ix index[X]) put(tx *stm.Tx, r *record[X]) {
	v := ix.bucket(r.id)
	v.Set(tx, r.link(without(v.Get(tx), r.id)))
}

// replace is like put, but r takes over the journal entry of the record before it, which is returned.
func (ix index[X]) replace(tx *stm.Tx, r *record[X]) (was *record[X]) {
	v := ix.bucket(r.id)
	rest := v.Get(tx)
	if was = rest.search(&r.id); was != nil {
		r.local, rest = was.local, rest.copyWithout(was)
	}
	v.Set(tx, r.link(rest))
	return was
}

// occupy notes who has a place.
func (ix index[X]) occupy(tx *stm.Tx, it *item[X]) {
	if it.traits.Place != "" {
		ix.put(tx, &record[X]{id: placeID(it.traits.Place), item: it})
	}
}

// vacate frees a place, if that one still has it.
func (ix index[X]) vacate(tx *stm.Tx, it *item[X]) {
	if it.traits.Place == "" {
		return
	}
	if id := placeID(it.traits.Place); ix.find(tx, id) != nil && ix.find(tx, id).item == it {
		ix.forget(tx, id)
	}
}

// forget removes the record of an id.
func (ix index[X]) forget(tx *stm.Tx, id chain.Hash) {
	v := ix.bucket(id)
	if was := v.Get(tx); was != nil {
		v.Set(tx, without(was, id))
	}
}

// without is a bucket's list without an id; what stands after it is shared.
func without[X any](r *record[X], id chain.Hash) *record[X] {
	if found := r.search(&id); found != nil {
		return r.copyWithout(found)
	}
	return r
}

func (r *record[X]) copyWithout(gone *record[X]) *record[X] {
	if r == gone {
		return r.next
	}
	c := *r
	return c.link(r.next.copyWithout(gone))
}
