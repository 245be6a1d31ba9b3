package codec

import "reflect"

// Trim looks in a sparse encoding for fields that are present and yet decode to zero, such as a 0 in two
// bytes. A type without such a field refuses the encoding, while a reader of this type cannot see why.
// The same goes for an entry of a map that a later one replaces.
// If there are any, Trim returns an encoding of the same value without them, and true. Otherwise, and if
// raw does not decode, it returns raw.
func (s *Schema) Trim(raw []byte) ([]byte, bool) {
	value := s.New()
	if s.Decode(raw, value, Exact) != nil {
		return raw, false
	}
	trimmed, err := s.Append(nil, value, Sparse)
	if err != nil || s.countFields(trimmed) >= s.countFields(raw) {
		return raw, false
	}
	again := s.New()
	if s.Decode(trimmed, again, Exact) != nil || s.lost(raw, value, again) {
		return raw, false
	}
	return trimmed, true
}

// lost reports whether a type's own encoder has lost a part of the value of raw. A value that differs even from
// its twin, such as one with a NaN, shows no loss.
func (s *Schema) lost(raw []byte, value, again any) bool {
	if s.Repeatable() || reflect.DeepEqual(value, again) {
		return false
	}
	twin := s.New()
	return s.Decode(raw, twin, Exact) == nil && reflect.DeepEqual(value, twin)
}

func (s *Schema) countFields(raw []byte) int {
	p := pruner{in: raw, discard: true}
	p.value(s.root, nil)
	return p.seen
}
