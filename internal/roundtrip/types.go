package roundtrip

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
)

// CheckType returns an error if the encoder would refuse or drop a part of a type.
func CheckType(t reflect.Type) error { return checkType(t, map[reflect.Type]bool{}) }

func hasOwnCodec(t reflect.Type) bool { return Encoders(t)&Decoders(t) != 0 }

func checkType(t reflect.Type, seen map[reflect.Type]bool) error {
	if seen[t] {
		return nil
	}
	seen[t] = true
	if hasOwnCodec(t) {
		return checkEmbedded(t)
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return checkType(t.Elem(), seen)
	case reflect.Map:
		return cmp.Or(checkType(t.Key(), seen), checkType(t.Elem(), seen))
	case reflect.Struct:
		return checkFields(t, "", map[string]string{}, nil, seen)
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.Uintptr, reflect.UnsafePointer, reflect.Complex64, reflect.Complex128:
		return fmt.Errorf("%v is of kind %v; use a concrete data type", t, t.Kind())
	}
	return nil
}

// checkFields also refuses two fields with one key, embedded ones included, of which the encoder would
// drop one or both. owners has the path of each key so far, and outer the structs that embed t.
func checkFields(t reflect.Type, path string, owners map[string]string, outer []reflect.Type, seen map[reflect.Type]bool) error {
	if slices.Contains(outer, t) {
		return fmt.Errorf("%v embeds itself; give the field a name", t)
	}
	for i := range t.NumField() {
		f := FieldOf(t, i)
		switch name := path + f.Name; {
		case f.Name == "_" || f.Tag.Get("cbor") == "-":
		case f.Role == Excluded:
			return fmt.Errorf("the json tag of field %s would leave it out; give it a cbor tag", name)
		case f.Role == Unexported || !f.IsExported() && f.Type.Kind() == reflect.Pointer:
			return fmt.Errorf("field %s is not exported", name)
		case f.Role == Flattened && hasOwnCodec(f.Target()):
			return fmt.Errorf("the embedded %v would lose its encoding; give the field a name", f.Type)
		case f.Role == Flattened:
			if err := checkFields(f.Target(), name+".", owners, append(outer, t), seen); err != nil {
				return err
			}
		case owners[f.Key] != "":
			return fmt.Errorf("fields %s and %s are both named %q; give one a cbor tag", owners[f.Key], name, f.Key)
		default:
			owners[f.Key] = name
			if err := checkType(f.Type, seen); err != nil {
				return fmt.Errorf("field %s: %w", name, err)
			}
		}
	}
	return nil
}

// checkEmbedded refuses a struct that may have inherited its encoding, and would lose its other fields.
func checkEmbedded(t reflect.Type) error {
	if t.Kind() != reflect.Struct || t.NumField() < 2 {
		return nil
	}
	for i := range t.NumField() {
		if f := FieldOf(t, i); f.Anonymous && hasOwnCodec(f.Target()) {
			return fmt.Errorf("the encoding of the embedded %v would replace that of %v; give the field a name", f.Type, t)
		}
	}
	return nil
}
