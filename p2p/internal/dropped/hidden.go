package dropped

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/roundtrip"
)

// isHidden reports whether the encoder drops f, because another field within t has its key. The
// Index of f, and the path to t, begin at the outermost struct. Of two fields with one key, the
// encoder keeps the shallower, or else the only one whose tag names it.
func isHidden(f roundtrip.Field, t reflect.Type, path []int) bool {
	for i := range t.NumField() {
		other := roundtrip.FieldOf(t, i)
		other.Index = append(slices.Clip(path), i)
		shallower := len(other.Index) < len(f.Index)
		if other.Role == roundtrip.Flattened && shallower && isHidden(f, other.Target(), other.Index) {
			return true
		}
		rival := other.Role == roundtrip.Encoded && other.Key == f.Key && !slices.Equal(other.Index, f.Index)
		if rival && (shallower || isNamedByTag(other) || !isNamedByTag(f)) {
			return true
		}
	}
	return false
}

func isNamedByTag(f roundtrip.Field) bool {
	name, _, _ := strings.Cut(cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json")), ",")
	return name != ""
}
