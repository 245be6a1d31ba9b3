package valuecodec

import (
	"encoding"
	"encoding/json"
	"math/big"
	"reflect"
	"slices"

	"github.com/synodkit/synod/internal/roundtrip"
)

// JSON returns the JSON of what v points to. Package json alone shows a big.Int within a map as {},
// because it cannot take that value's address. Such a value is first copied into a type with pointers.
func JSON(v any) ([]byte, error) {
	own := reflect.TypeOf(v).Elem()
	shown := withPointers(own, nil)
	if shown == own {
		return json.Marshal(v)
	}
	raw, err := Marshal(v)
	if err != nil {
		return nil, err
	}
	twin := reflect.New(shown).Interface()
	if Unmarshal(raw, twin) != nil {
		return json.Marshal(v)
	}
	return json.Marshal(twin)
}

// withPointers returns a type with the encoding of t, in which maps point to the values that hold a
// big.Int. It does not enter a type again that is among those around it.
func withPointers(t reflect.Type, around []reflect.Type) reflect.Type {
	if slices.Contains(around, t) || encodesItself(t) {
		return t
	}
	around = append(around, t)
	switch t.Kind() {
	case reflect.Struct:
		return fieldsWithPointers(t, around)
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
	default:
		return t
	}
	switch elem := withPointers(t.Elem(), around); {
	case t.Kind() == reflect.Map && holdsBigInt(elem):
		return reflect.MapOf(t.Key(), reflect.PointerTo(elem))
	case elem == t.Elem():
		return t
	case t.Kind() == reflect.Map:
		return reflect.MapOf(t.Key(), elem)
	case t.Kind() == reflect.Pointer:
		return reflect.PointerTo(elem)
	default: // an array is encoded like a slice
		return reflect.SliceOf(elem)
	}
}

func fieldsWithPointers(t reflect.Type, around []reflect.Type) reflect.Type {
	fields := slices.Collect(t.Fields())
	changed := false
	for i, f := range fields {
		if f.Anonymous { // reflect.StructOf cannot embed every type
			return t
		}
		if f.IsExported() {
			fields[i].Type = withPointers(f.Type, around)
			changed = changed || fields[i].Type != f.Type
		}
	}
	if !changed {
		return t
	}
	return reflect.StructOf(fields)
}

func encodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return roundtrip.Encoders(t) != 0 || p.Implements(reflect.TypeFor[json.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// holdsBigInt reports whether a type has a big.Int in its own memory.
func holdsBigInt(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return holdsBigInt(t.Elem())
	case reflect.Struct:
		return t == reflect.TypeFor[big.Int]() || slices.ContainsFunc(storedFields(t), func(f roundtrip.Field) bool { return holdsBigInt(f.Type) })
	}
	return false
}
