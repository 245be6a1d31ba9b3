package compat

import (
	"context"
	"reflect"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/stm"
)

// Var is a transactional variable. Make one with a constructor or with WrapVar.
type Var[T any] struct {
	v         *stm.Var[T]
	redundant func(old, next T) bool // reports whether a write can be skipped; may be nil
}

// NewVar returns a Var holding val.
func NewVar[T any](val T) *Var[T] { return WrapVar(stm.NewVar(val)) }

// NewBuiltinEqVar returns a Var that ignores writes of an equal value, so they wake nobody.
func NewBuiltinEqVar[T comparable](val T) *Var[T] {
	return &Var[T]{stm.NewVar(val), func(old, next T) bool { return old == next }}
}

// NewCustomVar returns a Var that ignores a write if changed is false and the values are equal by
// ==. Any other value is stored, as in anacrolix/stm, but here it always wakes the Var's waiters.
func NewCustomVar[T any](val T, changed func(T, T) bool) *Var[T] {
	return &Var[T]{stm.NewVar(val), func(old, next T) bool {
		return !changed(old, next) && reflect.ValueOf(old).Comparable() && any(old) == any(next)
	}}
}

// WrapVar returns v for use with this package. Both are the same variable.
func WrapVar[T any](v *stm.Var[T]) *Var[T] { return &Var[T]{v: v} }

// Native returns v as a Synod Var. Both are the same variable.
func (v *Var[T]) Native() *stm.Var[T] { return v.v }

// Get returns the value that tx sees.
func (v *Var[T]) Get(tx *Tx) T { return v.v.Get(tx.Native()) }

// Set gives v a new value, visible to others once tx commits.
func (v *Var[T]) Set(tx *Tx, val T) {
	if v.redundant == nil || !v.redundant(v.Get(tx), val) {
		v.v.Set(tx.Native(), val)
	}
}

// AtomicGet returns the latest committed value of v.
func AtomicGet[T any](v *Var[T]) T { return v.v.Load(context.Background()) }

// AtomicSet sets v in a transaction of its own.
func AtomicSet[T any](v *Var[T], val T) {
	if v.redundant == nil {
		v.v.Store(context.Background(), val)
		return
	}
	stm.Commit(context.Background(), func(tx *stm.Tx) { v.Set(WrapTx(tx), val) })
}

// AtomicModify sets v to f of its value in a transaction of its own. f may run several times.
func AtomicModify[T any](v *Var[T], f func(T) T) {
	stm.Commit(context.Background(), func(tx *stm.Tx) { v.Set(WrapTx(tx), f(v.v.Get(tx))) })
}

// ContextDoneVar returns a Var that becomes true when ctx ends, and a function that stops watching.
func ContextDoneVar(ctx context.Context) (*Var[bool], func()) {
	done := NewBuiltinEqVar(ctx.Err() != nil)
	stop := seam.AfterFunc(ctx, func() {
		_, _ = AtomicallyContext(seam.WithoutCancel(ctx), VoidOperation(func(tx *Tx) { done.Set(tx, true) })) // never waits
	})
	return done, func() { stop() }
}
