package rule

import (
	"reflect"
	"unsafe"

	"github.com/synodkit/synod/consensus/canon"
)

// interned gives each value of a type a number, so that a state is a vector of numbers whatever its Vars hold.
type interned struct {
	of   reflect.Type
	plan *canon.Plan
	ids  map[string]uint32
	vals []unsafe.Pointer // to copies
	buf  []byte
}

func newInterned(t reflect.Type) *interned {
	return &interned{of: t, plan: canon.Of(t), ids: map[string]uint32{}}
}

func (t *interned) id(x unsafe.Pointer) uint32 {
	t.buf = t.plan.Put(t.buf[:0], x)
	if id, ok := t.ids[string(t.buf)]; ok {
		return id
	}
	id := uint32(len(t.vals))
	t.ids[string(t.buf)] = id
	kept := reflect.New(t.of)
	kept.Elem().Set(reflect.NewAt(t.of, x).Elem())
	t.vals = append(t.vals, kept.UnsafePointer())
	return id
}
