package kvledger

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	fxamacker "github.com/fxamacker/cbor/v2"

	"github.com/synodkit/synod/internal/roundtrip"
)

// blameDepth bounds the nested fields that an error names, since each level decodes its part again.
const blameDepth = 2

// blameField returns why raw is no value of type t, with the field at fault. The codec's own error,
// which is cause, often says only that the encoding is not canonical. The codec has refused raw
// already, so this chooses only the text, and never returns nil. It enters depth levels of structs.
// TestPortableFormatsMatchTheVectors pins the texts that clients see.
func (l level) blameField(raw []byte, t reflect.Type, cause error, depth int) error {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	// The Go type says nothing about the bytes that a type's own encoder writes.
	if roundtrip.Encoders(t) != 0 {
		return cause
	}
	if t.Kind() == reflect.Array && isBytes(t) { // such as an address
		var content []byte
		if fxamacker.Unmarshal(raw, &content) == nil && len(content) != t.Len() {
			return fmt.Errorf("%d bytes, want %d", len(content), t.Len())
		}
	}
	if t.Kind() != reflect.Struct || depth == 0 {
		return cause
	}
	return l.blameStruct(raw, t, cause, depth)
}

// blameStruct is blameField for a struct. It names the first faulty field of t, or else a field that
// only raw has.
func (l level) blameStruct(raw []byte, t reflect.Type, cause error, depth int) error {
	fields := encodedFields(t)
	given := splitFields(raw, fields, isTuple(t))
	if given == nil {
		return cause
	}
	for _, f := range fields {
		part, found := given[f.Key]
		delete(given, f.Key) // so that only unknown fields remain
		if !found {
			if required := omittedEncoding(f) == ""; required {
				return fmt.Errorf("field %s is missing", f.Key)
			}
			continue
		}
		if err := l.unmarshal(part, reflect.New(f.Type).Interface()); err != nil {
			return fmt.Errorf("field %s: %w", f.Key, l.blameField(part, f.Type, err, depth-1))
		}
		if mustBeLeftOut(f, part) {
			return fmt.Errorf("field %s is empty, and must be left out", f.Key)
		}
	}
	if len(given) > 0 {
		first := slices.Min(slices.Collect(maps.Keys(given))) // the text must not depend on map order
		return fmt.Errorf("unknown field %.80q", first)
	}
	// Each field is valid alone, so the fault is one that splitFields hides. The text assumes a wrong
	// order or a repetition. It is also given for a key, or the head of a map or tuple, that is not in
	// its shortest form.
	return fmt.Errorf("want each field once, in canonical order: %w", cause)
}

// mustBeLeftOut reports whether part encodes a value for which the codec omits the field.
func mustBeLeftOut(f roundtrip.Field, part []byte) bool {
	// omitzero omits a nil slice or map but keeps an empty one, and part does not tell them apart. A
	// type that is or contains a slice or map is recognized by not being comparable.
	mayKeepEmpty := !f.HasOption("omitempty") && !f.Type.Comparable()
	return !mayKeepEmpty && fmt.Sprintf("%x", part) == omittedEncoding(f)
}

// splitFields returns the encoded fields of a struct by name, or nil if raw has another shape.
func splitFields(raw []byte, fields []roundtrip.Field, tuple bool) map[string][]byte {
	given := map[string][]byte{}
	var items []fxamacker.RawMessage
	var pairs map[any]fxamacker.RawMessage
	switch {
	case tuple && fxamacker.Unmarshal(raw, &items) == nil && len(items) <= len(fields):
		for i, item := range items {
			given[fields[i].Key] = item
		}
	case !tuple && fxamacker.Unmarshal(raw, &pairs) == nil:
		for key, value := range pairs {
			given[fmt.Sprint(key)] = value
		}
	default:
		return nil
	}
	return given
}
