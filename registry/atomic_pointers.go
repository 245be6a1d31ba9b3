package registry

import (
	"sync/atomic"
	"unsafe"
)

// These types are not generic, so importers do not compile them again. The empty field tells go vet
// and the check for writes in place (internal/mutation) that their memory is accessed atomically.

// morePointer is an atomic.Pointer[more].
type morePointer struct {
	_ [0]atomic.Bool
	p unsafe.Pointer
}

func (a *morePointer) Load() *more   { return (*more)(atomic.LoadPointer(&a.p)) }
func (a *morePointer) Store(x *more) { atomic.StorePointer(&a.p, unsafe.Pointer(x)) }
func (a *morePointer) CompareAndSwap(old, x *more) bool {
	return atomic.CompareAndSwapPointer(&a.p, unsafe.Pointer(old), unsafe.Pointer(x))
}

// outcomePointer is an atomic.Pointer[outcome].
type outcomePointer struct {
	_ [0]atomic.Bool
	p unsafe.Pointer
}

func (a *outcomePointer) Load() *outcome   { return (*outcome)(atomic.LoadPointer(&a.p)) }
func (a *outcomePointer) Store(x *outcome) { atomic.StorePointer(&a.p, unsafe.Pointer(x)) }
