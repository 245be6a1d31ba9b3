package guards

import (
	"reflect"
	"unsafe"
)

// Identity is a map key that is equal for the copies of one network value.
type Identity struct {
	value  any    // the network, or its type if == would panic
	memory string // of the network, if == would panic
}

// IdentityOf returns the identity of a network. A wrapper is often a struct with a function or a slice,
// which Go cannot compare, so its memory is compared. The caller must keep the network reachable for as
// long as it keeps the identity, or the addresses in that memory could be used again.
func IdentityOf(network any) Identity {
	v := reflect.ValueOf(network)
	if v.Comparable() {
		return Identity{value: network}
	}
	held := reflect.New(v.Type())
	held.Elem().Set(v)
	return Identity{v.Type(), string(unsafe.Slice((*byte)(held.UnsafePointer()), v.Type().Size()))}
}
