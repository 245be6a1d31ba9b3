package stm

import (
	"reflect"
	"unsafe"
)

// A value travels through the engine as a word and a pointer, of which its kind uses one. The kind is chosen once, by
// type. All conversions by unsafe stand in this file.
type kind uint8

const (
	kindBox  kind = iota // pointer to an immutable copy; the zero Var has this kind and a nil pointer
	kindWord             // pointer-free and at most 8 bytes: in the word
	kindPtr              // pointer-shaped: in the pointer
)

func kindOf(t reflect.Type) kind {
	switch t.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return kindPtr
	}
	if t.Size() <= 8 && isPlain(t) {
		return kindWord
	}
	return kindBox
}

// isPlain reports whether t has neither pointers nor padding (padding bytes would make equal values differ).
func isPlain(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		var sum uintptr
		for i := range t.NumField() {
			if !isPlain(t.Field(i).Type) {
				return false
			}
			sum += t.Field(i).Type.Size()
		}
		return sum == t.Size()
	case reflect.Array:
		return isPlain(t.Elem())
	case reflect.String, reflect.Interface, reflect.Slice, reflect.Pointer, reflect.Map, reflect.Chan, reflect.Func,
		reflect.UnsafePointer, reflect.Complex128:
		return false
	}
	return true
}

// encode and decode convert through a copy, which the compiler keeps in a register. The size is a
// constant, so the code for a large T has only the last case.
func encode[T any](k kind, x T) (uint64, unsafe.Pointer) {
	switch {
	case unsafe.Sizeof(x) <= 8 && k == kindWord:
		var w uint64
		*(*T)(unsafe.Pointer(&w)) = x
		return w, nil
	case unsafe.Sizeof(x) <= 8 && k == kindPtr:
		var p unsafe.Pointer
		*(*T)(unsafe.Pointer(&p)) = x
		return 0, p
	}
	boxed := x
	return 0, unsafe.Pointer(&boxed)
}

func decode[T any](k kind, w uint64, p unsafe.Pointer) (x T) {
	switch {
	case unsafe.Sizeof(x) <= 8 && k == kindWord:
		word := w
		return *(*T)(unsafe.Pointer(&word))
	case unsafe.Sizeof(x) <= 8 && k == kindPtr:
		return *(*T)(unsafe.Pointer(&p))
	case p != nil:
		return *(*T)(p)
	}
	return x
}

// valueType is the T of a Var, as a nil *T. The compiler copies generic code into every package
// that mentions a Var, once per T, so all but the fast paths take a valueType instead.
type valueType any

func typeOf(t valueType) reflect.Type { return reflect.TypeOf(t).Elem() }

// decodeAs is decode for a valueType. It returns an addressable copy.
func decodeAs(t valueType, k kind, w uint64, p unsafe.Pointer) reflect.Value {
	x, from := reflect.New(typeOf(t)).Elem(), p
	switch k {
	case kindWord:
		from = unsafe.Pointer(&w)
	case kindPtr:
		from = unsafe.Pointer(&p)
	}
	if from != nil {
		x.Set(reflect.NewAt(x.Type(), from).Elem())
	}
	return x
}

// address is the place of c, for lock order and hashing; never for anything that can be observed.
func address(c *core) uintptr { return uintptr(unsafe.Pointer(c)) }

// placeOf is the position of e in the write set.
func (tx *Tx) placeOf(e *write) int {
	return int((uintptr(unsafe.Pointer(e)) - uintptr(unsafe.Pointer(&tx.ws[0]))) / unsafe.Sizeof(write{}))
}
