package rule

import (
	"reflect"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

type padded struct {
	A int8
	B [2]uint16
}

// Padding is no part of a value: two structs that differ in it alone are one state.
func TestInternedIgnoresPadding(t *testing.T) {
	tab := newInterned(reflect.TypeFor[padded]())
	var x, y padded
	(*[unsafe.Sizeof(padded{})]byte)(unsafe.Pointer(&x))[1] = 0xff
	require.Equal(t, tab.id(unsafe.Pointer(&x)), tab.id(unsafe.Pointer(&y)))
	y.A = 1
	require.NotEqual(t, tab.id(unsafe.Pointer(&x)), tab.id(unsafe.Pointer(&y)))
}
