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
// which is cause, often says only that the encoding is not canonical.
func (l level) blameField(raw []byte, t reflect.Type, cause error, depth int) error {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if roundtrip.Encoders(t) != 0 {
		return cause
	}
	var content []byte
	if t.Kind() == reflect.Array && isBytes(t) && fxamacker.Unmarshal(raw, &content) == nil && len(content) != t.Len() {
		return fmt.Errorf("%d bytes, want %d", len(content), t.Len())
	}
	if t.Kind() != reflect.Struct || depth == 0 {
		return cause
	}
	fields := encodedFields(t)
	given := splitFields(raw, fields, isTuple(t))
	if given == nil {
		return cause
	}
	for _, f := range fields {
		part, found := given[f.Key]
		delete(given, f.Key)
		if !found && omittedEncoding(f) == "" {
			return fmt.Errorf("field %s is missing", f.Key)
		}
		if !found {
			continue
		}
		if err := l.unmarshal(part, reflect.New(f.Type).Interface()); err != nil {
			return fmt.Errorf("field %s: %w", f.Key, l.blameField(part, f.Type, err, depth-1))
		}
		if f.HasOption("omitempty") || f.Type.Comparable() { // omitzero keeps an empty slice or map
			if fmt.Sprintf("%x", part) == omittedEncoding(f) {
				return fmt.Errorf("field %s is empty, and must be left out", f.Key)
			}
		}
	}
	if len(given) > 0 {
		return fmt.Errorf("unknown field %.80q", slices.Min(slices.Collect(maps.Keys(given))))
	}
	return fmt.Errorf("want each field once, in canonical order: %w", cause)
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
