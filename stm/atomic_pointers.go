package stm

import (
	"sync/atomic"
	"unsafe"
)

// These types are not generic, so importers do not compile them again. The empty field tells go vet
// and the check for writes in place (internal/mutation) that their memory is accessed atomically.

// extraPointer is an atomic.Pointer[extra].
type extraPointer struct {
	_ [0]atomic.Bool
	p unsafe.Pointer
}

func (a *extraPointer) Load() *extra   { return (*extra)(atomic.LoadPointer(&a.p)) }
func (a *extraPointer) Store(x *extra) { atomic.StorePointer(&a.p, unsafe.Pointer(x)) }
func (a *extraPointer) CompareAndSwap(old, x *extra) bool {
	return atomic.CompareAndSwapPointer(&a.p, unsafe.Pointer(old), unsafe.Pointer(x))
}

// keptPointer is an atomic.Pointer[kept].
type keptPointer struct {
	_ [0]atomic.Bool
	p unsafe.Pointer
}

func (a *keptPointer) Load() *kept   { return (*kept)(atomic.LoadPointer(&a.p)) }
func (a *keptPointer) Store(x *kept) { atomic.StorePointer(&a.p, unsafe.Pointer(x)) }
func (a *keptPointer) CompareAndSwap(old, x *kept) bool {
	return atomic.CompareAndSwapPointer(&a.p, unsafe.Pointer(old), unsafe.Pointer(x))
}

// stringPointer is an atomic.Pointer[string].
type stringPointer struct {
	_ [0]atomic.Bool
	p unsafe.Pointer
}

func (a *stringPointer) Load() *string   { return (*string)(atomic.LoadPointer(&a.p)) }
func (a *stringPointer) Store(x *string) { atomic.StorePointer(&a.p, unsafe.Pointer(x)) }
