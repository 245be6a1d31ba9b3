package canon

import (
	"encoding/binary"
	"reflect"
	"unsafe"
)

// copyWhole makes the plan of an array or struct copy all its bytes at once, if that gives the
// same encoding. This is so for hashes and signatures.
func copyWhole(t reflect.Type, plan *Plan) *Plan {
	if !plan.Packed || plan.Size == 0 || !verbatim(t) {
		return plan
	}
	size := int(plan.Size)
	plan.Put = func(b []byte, p unsafe.Pointer) []byte { return append(b, unsafe.Slice((*byte)(p), size)...) }
	plan.Take = func(b []byte, p unsafe.Pointer) ([]byte, bool) {
		if len(b) < size {
			return b, false
		}
		copy(unsafe.Slice((*byte)(p), size), b)
		return b[size:], true
	}
	return plan
}

// verbatim reports whether a packed type is encoded as it lies in memory, and any bytes are a value of it.
func verbatim(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Bool:
		return false
	case reflect.Int, reflect.Uint:
		if t.Size() < 8 {
			return false
		}
	case reflect.Array:
		return verbatim(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if !verbatim(t.Field(i).Type) {
				return false
			}
		}
		return true
	}
	littleEndian := binary.NativeEndian.Uint16([]byte{1, 0}) == 1
	return littleEndian || t.Size() == 1
}
