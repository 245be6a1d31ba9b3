package keycodec

import (
	"fmt"
	"reflect"
	"slices"
)

// Prefix returns what the encodings of all keys begin with that share their first fields, or array
// elements, with v. A string or an integer has one field.
func Prefix(v reflect.Value, fields int) (_ string, err error) {
	all := []reflect.Value{v}
	if v.Kind() == reflect.Struct || v.Kind() == reflect.Array {
		all = parts(v)
	}
	if fields < 0 || fields > len(all) {
		return "", fmt.Errorf("a prefix of %v has %d fields, want 0 to %d", v.Type(), fields, len(all))
	}
	if isByteArray(v) {
		return string(v.Bytes()[:fields]), nil
	}
	var b []byte
	for _, part := range all[:fields] {
		if b, err = Append(b, part); err != nil {
			return "", err
		}
	}
	return string(b), nil
}

// SameLayout reports whether keys that were written with one type mean the same under another.
// A field may get a new name and an integer another width, but no field may move.
func SameLayout(old, now reflect.Type) bool {
	a, b := reflect.Zero(old), reflect.Zero(now)
	switch {
	case a.CanUint() && b.CanUint(), a.CanInt() && b.CanInt():
		return true
	case old.Kind() != now.Kind():
		return false
	case old.Kind() == reflect.Array:
		return old.Len() == now.Len() && isByteArray(a) == isByteArray(b) && SameLayout(old.Elem(), now.Elem())
	case old.Kind() != reflect.Struct:
		return true
	case old.NumField() != now.NumField():
		return false
	}
	for f := range old.Fields() {
		namesake, kept := now.FieldByName(f.Name)
		if kept && !slices.Equal(namesake.Index, f.Index) || !SameLayout(f.Type, now.FieldByIndex(f.Index).Type) {
			return false
		}
	}
	return true
}
