package rule

import (
	"fmt"
	"reflect"
	"unsafe"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/stm"
)

// Var is one variable of a protocol. It belongs to the rules of one instance: only they read and write it, through
// their Tx. What a slice, map or pointer in it leads to must not be changed after Set.
type Var[T any] struct {
	c    varCell         // not embedded, which would give each Var[T] a copy of its methods
	cur  T               // in a model, only a value on its way to being interned
	old  T               // before this turn
	seen func(*stm.Tx) T // of an Output
}

// varCell is the part of a Var that is compiled once.
type varCell struct {
	mark
	at       unsafe.Pointer // where the value is: cur, or in a state vector; nil: interned
	plan     *canon.Plan
	cur, old reflect.Value // the fields of the Var
	// in a state vector, for values that have pointers or padding
	id    *uint32
	table *interned
}

// publisher shows an Output. It is apart so that other Vars do not instantiate stm.Var.
type publisher[T any] struct {
	cur   *T
	shown *stm.Var[T]
	held  []T // of turns that are not yet durable, oldest first
}

// Durable declares a Var that survives a crash: its value is in the store before anything that the same turn says can
// be seen. Types: integers, bools, floats, strings, arrays, structs, slices, pointers of these, and what has
// AppendBinary and UnmarshalBinary.
func Durable[T any](s *Space, name string, initial T) *Var[T] {
	return newVar(s, name, durable, initial)
}

// DurableAdded is Durable for a Var that is added to a table whose stores already exist. The Var is
// no part of the store's identity, so such a store still opens, with the Var at its initial value.
// For the same reason a change of the Var's type is not detected: never change it.
func DurableAdded[T any](s *Space, name string, initial T) *Var[T] {
	v := Durable(s, name, initial)
	v.c.added = true
	return v
}

// Volatile declares a Var that a crash sets back to its initial value.
func Volatile[T any](s *Space, name string, initial T) *Var[T] {
	return newVar(s, name, volatile, initial)
}

// Output declares a Volatile Var that other modules may read, by Seen.
func Output[T any](s *Space, name string, initial T) *Var[T] {
	v := newVar(s, name, output, initial)
	if s.vec == nil {
		shown := stm.NewVar(initial).Label(name)
		v.seen, v.c.shower = shown.Get, &publisher[T]{cur: &v.cur, shown: shown}
	}
	return v
}

// History declares a history variable for a model: it records what has happened, for invariants, and
// no crash touches it. In a running module it is Volatile.
func History[T any](s *Space, name string, initial T) *Var[T] {
	return newVar(s, name, history, initial)
}

//go:noinline
func newVar[T any](s *Space, name string, k kind, initial T) *Var[T] {
	v := &Var[T]{cur: initial}
	v.c.init(s, name, k, &v.cur, &v.old)
	return v
}

func (v *varCell) init(s *Space, name string, k kind, cur, old any) {
	s.add(v, name, k)
	v.cur = reflect.ValueOf(cur).Elem()
	v.old = reflect.ValueOf(old).Elem()
	v.at = reflect.ValueOf(cur).UnsafePointer()
	if k == durable || s.vec != nil {
		v.plan = canon.Of(v.cur.Type())
	}
	if s.vec != nil {
		v.inVector(s.vec)
	}
}

// inlineMax is the size up to which a value stands in the vector itself: beyond, its number is shorter to hash and copy.
const inlineMax = 16

func (v *varCell) inVector(vec *vector) {
	t := v.cur.Type()
	if v.plan.Packed && v.plan.Size <= inlineMax {
		v.size = v.plan.Size
		v.at, v.off = vec.place(v.size, uintptr(t.Align()))
		reflect.NewAt(t, v.at).Elem().Set(v.cur)
		return
	}
	v.table = tableFor(vec, t)
	v.size = 4
	var p unsafe.Pointer
	p, v.off = vec.place(4, 4)
	v.id = (*uint32)(p)
	*v.id = v.table.id(v.at)
	v.at = nil
}

// tableFor is one per type, so that equal values have equal numbers in all Vars.
func tableFor(vec *vector, t reflect.Type) *interned {
	if vec.kinds[t] == nil {
		vec.kinds[t] = newInterned(t)
	}
	return vec.kinds[t]
}

// Get is the value.
//
//go:noinline
func (v *Var[T]) Get(tx *Tx) T {
	tx.reads |= v.c.bit
	at := v.c.at
	if at == nil || tx.before != nil {
		at = v.c.find(tx.before)
	}
	return *(*T)(at)
}

// find returns the address of the value in the state before, or in the current one if that is nil.
//
//go:noinline
func (v *varCell) find(before unsafe.Pointer) unsafe.Pointer {
	switch {
	case before == nil && v.at == nil:
		return v.table.vals[*v.id]
	case before == nil:
		return v.at
	case v.sp.vec == nil:
		panic("rule: before is known in exploration alone")
	case v.at == nil:
		return v.table.vals[*(*uint32)(unsafe.Add(before, v.off))]
	}
	return unsafe.Add(before, v.off)
}

// Set gives the Var a new value.
func (v *Var[T]) Set(tx *Tx, x T) {
	if v.c.touch(tx, &v.c) {
		v.old = v.cur
	}
	if v.c.at != nil {
		*(*T)(v.c.at) = x
		return
	}
	v.cur = x
	*v.c.id = v.c.table.id(unsafe.Pointer(&v.cur))
}

// Seen is an Output's value as it may be known outside: of the last turn that is durable.
func (v *Var[T]) Seen(tx *stm.Tx) T {
	if v.c.kind != output {
		panic("rule: " + v.c.name + " is no Output")
	}
	return v.seen(tx)
}

func (v *varCell) undo() { v.cur.Set(v.old) }

func (v *varCell) clean() {
	v.old.SetZero()
	v.dirty = false
}

func (v *varCell) save(w *delta) { w.put(v.name, nil, v.plan.Put(w.scratch(), v.at)) }

func (v *varCell) load(r *past) bool {
	b, ok := r.one(v.name)
	if !ok {
		return true // never written: the initial value holds
	}
	rest, ok := v.plan.Take(b, v.at)
	return ok && len(rest) == 0
}

// hold keeps the turn's value of an Output until the turn is durable.
func (v *publisher[T]) hold() { v.held = append(v.held, *v.cur) }

// publish shows the oldest held value.
func (v *publisher[T]) publish(tx *stm.Tx) { v.shown.Set(tx, v.held[0]) }

// published drops it.
func (v *publisher[T]) published() {
	n := copy(v.held, v.held[1:])
	clear(v.held[n:])
	v.held = v.held[:n]
}

func (v *varCell) schema() string { return v.plan.Schema }

func (v *varCell) show() string {
	return fmt.Sprint(reflect.NewAt(v.cur.Type(), v.find(nil)).Elem().Interface())
}
