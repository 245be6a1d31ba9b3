package roundtrip

import (
	"bytes"
	"fmt"
	"reflect"

	fxamacker "github.com/fxamacker/cbor/v2"
)

// lacksOnlyAdded reports whether stored equals whole, the canonical encoding of a value of type t, apart
// from lacking fields that have the tag `synod:"added"`. Such a field is newer than stored values of its type.
func lacksOnlyAdded(t reflect.Type, stored, whole []byte) bool {
	if bytes.Equal(stored, whole) {
		return true
	}
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if Encoders(t) != 0 { // its bytes need not follow its fields
		return false
	}
	switch t.Kind() {
	case reflect.Slice, reflect.Array:
		return itemsLackOnlyAdded(stored, whole, func(int) reflect.Type { return t.Elem() })
	case reflect.Map:
		return pairsLackOnlyAdded(stored, whole, func(rawKey) (reflect.Type, bool) { return t.Elem(), false })
	case reflect.Struct:
		return structLacksOnlyAdded(t, stored, whole)
	}
	return false
}

// structLacksOnlyAdded handles both forms of a struct: an array of its fields, and a map.
func structLacksOnlyAdded(t reflect.Type, stored, whole []byte) bool {
	fields := flattenedFields(t, map[reflect.Type]bool{})
	isArray := itemsLackOnlyAdded(stored, whole, func(i int) reflect.Type { return fields[min(i, len(fields)-1)].Type })
	return isArray || pairsLackOnlyAdded(stored, whole, func(key rawKey) (reflect.Type, bool) {
		return fieldWithKey(fields, key)
	})
}

// flattenedFields returns the encoded fields of a struct, with those of embedded structs in their place.
func flattenedFields(t reflect.Type, seen map[reflect.Type]bool) (fields []Field) {
	if seen[t] { // it embeds a pointer to itself
		return nil
	}
	seen[t] = true
	for i := range t.NumField() {
		switch f := FieldOf(t, i); f.Role {
		case Encoded:
			fields = append(fields, f)
		case Flattened:
			for _, inner := range flattenedFields(f.Target(), seen) {
				inner.Index = append([]int{i}, inner.Index...)
				fields = append(fields, inner)
			}
		}
	}
	return fields
}

// fieldWithKey returns the type of the field that a key names, and whether the field was added. As in
// the encoder, an outer field hides an embedded one.
func fieldWithKey(fields []Field, key rawKey) (_ reflect.Type, added bool) {
	var name any                                // text, or the number of a field with keyasint
	_ = fxamacker.Unmarshal([]byte(key), &name) // the encoder has made the key
	var outermost *Field
	for i, f := range fields {
		if f.Key == fmt.Sprint(name) && (outermost == nil || len(f.Index) < len(outermost.Index)) {
			outermost = &fields[i]
		}
	}
	if outermost == nil {
		return reflect.TypeFor[any](), false
	}
	return outermost.Type, outermost.Tag.Get("synod") == "added"
}

func itemsLackOnlyAdded(stored, whole []byte, typeOf func(index int) reflect.Type) bool {
	var have, want []fxamacker.RawMessage
	if !split(stored, &have) || !split(whole, &want) || len(have) != len(want) {
		return false
	}
	for i := range want {
		if !lacksOnlyAdded(typeOf(i), have[i], want[i]) {
			return false
		}
	}
	return true
}

func pairsLackOnlyAdded(stored, whole []byte, describe func(key rawKey) (_ reflect.Type, added bool)) bool {
	var have, want map[rawKey]fxamacker.RawMessage
	if !split(stored, &have) || !split(whole, &want) {
		return false
	}
	for key, value := range want {
		t, added := describe(key)
		given, present := have[key]
		delete(have, key)
		if !present && !added {
			return false
		}
		if present && !lacksOnlyAdded(t, given, value) {
			return false
		}
	}
	return len(have) == 0
}

// split decodes the outermost array or map of b, and reports whether that is in canonical form.
func split(b []byte, into any) bool { return Tagged.decode(b, into, false) == nil }

// rawKey is the encoding of a map's key, which may be of any kind.
type rawKey string

// MarshalCBOR returns the key unchanged.
func (k rawKey) MarshalCBOR() ([]byte, error) { return []byte(k), nil }

// UnmarshalCBOR copies b.
func (k *rawKey) UnmarshalCBOR(b []byte) error {
	*k = rawKey(b)
	return nil
}
