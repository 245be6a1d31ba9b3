package queue

import (
	"fmt"
	"math"

	"github.com/synodkit/synod/stm"
)

// ring is a shelf for FIFO queues. Puts move tail, Takes move head; each side keeps what it last saw of the other's
// counter and looks again only when that says full or empty, so that the two sides seldom conflict.
type ring[T any] struct {
	slots []*stm.Var[T]
	head  *stm.Var[cursor] // written by Takes
	tail  *stm.Var[cursor] // written by Puts
}

// cursor is one end of a ring, in one word. Positions count modulo twice the capacity, which tells a
// full ring from an empty one.
type cursor struct {
	at    uint32
	other uint32 // where this end last saw the other one
}

func newRing[T any](capacity int) *ring[T] {
	if capacity > math.MaxInt32 {
		panic(fmt.Sprintf("queue: capacity is %d, limit is %d", capacity, math.MaxInt32))
	}
	return &ring[T]{
		slots: slots[T](capacity),
		head:  stm.NewVar(cursor{}).Label("queue.head"),
		tail:  stm.NewVar(cursor{}).Label("queue.tail"),
	}
}

func slots[T any](n int) []*stm.Var[T] {
	vs := make([]*stm.Var[T], n)
	var none T
	for i := range vs {
		vs[i] = stm.NewVar(none)
	}
	return vs
}

func (r *ring[T]) room(tx *stm.Tx, reserved int) bool {
	tail, places := r.tail.Get(tx), len(r.slots)-reserved
	return r.between(tail.other, tail.at) < places || r.between(r.head.Get(tx).at, tail.at) < places
}

func (r *ring[T]) add(tx *stm.Tx, v T) {
	tail := r.tail.Get(tx)
	if r.between(tail.other, tail.at) == len(r.slots) {
		tail.other = r.head.Get(tx).at
	}
	r.tail.Set(tx, cursor{r.after(tail.at, 1), tail.other})
	r.slot(tail.at).Set(tx, v)
}

func (r *ring[T]) empty(tx *stm.Tx) bool {
	head := r.head.Get(tx)
	return head.at == head.other && head.at == r.tail.Get(tx).at
}

func (r *ring[T]) next(tx *stm.Tx) (v T, ok bool) {
	head := r.head.Get(tx)
	if head.at == head.other {
		if head.other = r.tail.Get(tx).at; head.at == head.other {
			return v, false
		}
	}
	slot := r.slot(head.at)
	v = slot.Get(tx)
	r.head.Set(tx, cursor{r.after(head.at, 1), head.other})
	var none T
	slot.Set(tx, none) // a taken value is not kept alive
	return v, true
}

func (r *ring[T]) evict(tx *stm.Tx, v T) T {
	old, ok := r.next(tx)
	if !ok { // all places are reserved
		return v
	}
	r.add(tx, v)
	return old
}

func (r *ring[T]) size(tx *stm.Tx) int {
	tail := r.tail.Get(tx).at
	return r.between(r.head.Get(tx).at, tail)
}

// between returns the number of values from one position up to another.
func (r *ring[T]) between(from, to uint32) int {
	if to < from {
		to += 2 * uint32(len(r.slots))
	}
	return int(to - from)
}

// after returns the position n values on. n is at most the capacity.
func (r *ring[T]) after(at uint32, n uint64) uint32 {
	if n += uint64(at); n >= 2*uint64(len(r.slots)) {
		n -= 2 * uint64(len(r.slots))
	}
	return uint32(n)
}

// slot returns the place of the value at a position.
func (r *ring[T]) slot(at uint32) *stm.Var[T] {
	if size := uint32(len(r.slots)); at >= size {
		at -= size
	}
	return r.slots[at]
}

func (r *ring[T]) label(name string) {
	r.head.Label(name + ".head")
	r.tail.Label(name + ".tail")
}
