package stm

import (
	"context"
	"sync/atomic"
	"unsafe"

	"github.com/synodkit/synod/internal/seam"
)

// Var is a transactional variable. The zero Var holds the zero T and is ready; one made by NewVar is faster. A Var must
// not be copied. Values are shared between transactions: what a slice, map or pointer in a Var leads to must not be
// changed after Set.
type Var[T any] struct{ c core }

// NewVar makes a Var. It may be called anywhere, inside a body too; a Var made by a run that is undone is garbage.
//
//go:noinline
func NewVar[T any](initial T) *Var[T] {
	return new(Var[T]).Init(initial)
}

// Init makes a zero Var that is a field of a struct or an element of a slice the same as one from
// [NewVar], without an allocation of its own. It returns v. A Var that was used before gets the new value
// too, but Init is no transaction: nothing may be using v or waiting for it.
//
//go:noinline
func (v *Var[T]) Init(initial T) *Var[T] {
	v.c.init(encode(v.c.setKind((*T)(nil)), initial))
	return v
}

//go:noinline
func (c *core) setKind(t valueType) kind {
	c.kind = kindOf(typeOf(t))
	return c.kind
}

func (c *core) init(w uint64, p unsafe.Pointer) {
	if c.word.Load() != w {
		c.word.Store(w)
	}
	if atomic.LoadPointer(&c.ptr) != p {
		atomic.StorePointer(&c.ptr, p)
	}
	if seam.Running() {
		c.born()
	}
}

// Get is the value that tx sees: its own last Set, or the value in its snapshot.
func (v *Var[T]) Get(tx *Tx) T {
	c := &v.c
	l := c.lock.Load()
	w, p := c.value()
	if l < tx.fast || l < tx.snap && tx.bloom&bloomBit(c) == 0 {
		if n := len(tx.rs); n < cap(tx.rs) {
			if c.lock.Load() == l {
				tx.rs = tx.rs[:n+1]
				tx.rs[n] = read{c, l}
				tx.fast = min(tx.fast, tx.snap) // only the first read may take any version
				return decode[T](c.kind, w, p)
			}
		}
	}
	if tx.mode >= special {
		w, p = tx.lookup(c, (*T)(nil))
	} else {
		w, p = tx.read(c)
	}
	return decode[T](c.kind, w, p)
}

// Set gives v a new value, seen by others when tx commits.
func (v *Var[T]) Set(tx *Tx, x T) {
	c := &v.c
	w, p := encode(c.kind, x)
	switch n, b := len(tx.ws), bloomBit(c); {
	case n < tx.room && tx.bloom&b == 0:
		tx.bloom, tx.fast = tx.bloom|b, 0
		tx.ws = tx.ws[:n+1]
		e := &tx.ws[n]
		e.c, e.w, e.p = c, w, p
	case tx.mode == special:
		tx.assign(c, w, p, (*T)(nil))
	default:
		e := tx.writeTo(c)
		e.w, e.p = w, p
	}
}

// Update sets v to f of its value.
func (v *Var[T]) Update(tx *Tx, f func(T) T) { v.Set(tx, f(v.Get(tx))) }

// Load is the latest committed value, without a transaction. Two Loads need not belong to one moment: use Query for
// that. In a simulation it is a step.
func (v *Var[T]) Load(ctx context.Context) T {
	c := &v.c
	l := c.lock.Load()
	w, p := c.value()
	if l >= lockBit || c.lock.Load() != l || seam.Running() {
		w, p = c.loadSlowly(ctx)
	}
	return decode[T](c.kind, w, p)
}

// loadSlowly is Load during a commit or a simulation.
//
//go:noinline
func (c *core) loadSlowly(ctx context.Context) (uint64, unsafe.Pointer) {
	c.reportLoad(ctx)
	return c.latest()
}

// reportLoad makes a Load a step of its simulation, if it has one.
func (c *core) reportLoad(ctx context.Context) {
	if w := seam.From(ctx); w != nil {
		w.Point()
		w.Effect(&seam.Effect{Reads: []uint32{c.id(w)}, Labels: (*varLabels)(c)})
	}
}

// Label names v in dumps, traces and deadlock reports. It returns v.
//
//go:noinline
func (v *Var[T]) Label(name string) *Var[T] {
	v.c.setLabel(name)
	return v
}
