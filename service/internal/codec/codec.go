package codec

import (
	"cmp"
	"encoding"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strings"

	fxamacker "github.com/fxamacker/cbor/v2"
)

// Codec encodes values of one type. Equal values get equal bytes.
type Codec[T any] struct {
	encoder fxamacker.EncMode
	decoder fxamacker.DecMode
}

// New returns the codec of T, or an error that names the part of T that cannot be encoded.
func New[T any]() (Codec[T], error) {
	t := reflect.TypeFor[T]()
	if err := checkType(t, map[reflect.Type]bool{}); err != nil {
		return Codec[T]{}, fmt.Errorf("type %v cannot be encoded: %w", t, err)
	}
	options := fxamacker.CoreDetEncOptions()
	options.Time = fxamacker.TimeRFC3339Nano
	encoder, err := options.EncMode()
	if err != nil {
		return Codec[T]{}, err
	}
	decoder, err := fxamacker.DecOptions{
		MaxNestedLevels: math.MaxUint16, MaxArrayElements: math.MaxInt32, MaxMapPairs: math.MaxInt32,
		UTF8: fxamacker.UTF8DecodeInvalid, // a Go string may hold any bytes
	}.DecMode()
	return Codec[T]{encoder, decoder}, err
}

// Encode returns the bytes of v.
func (c Codec[T]) Encode(v T) ([]byte, error) { return c.encoder.Marshal(&v) }

// Decode returns a value that shares no memory with b.
func (c Codec[T]) Decode(b []byte) (v T, err error) {
	err = c.decoder.Unmarshal(b, &v)
	return v, err
}

func checkType(t reflect.Type, seen map[reflect.Type]bool) error {
	if seen[t] {
		return nil
	}
	seen[t] = true
	if encodesItself(t) {
		return checkEmbedded(t)
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return checkType(t.Elem(), seen)
	case reflect.Map:
		return cmp.Or(checkType(t.Key(), seen), checkType(t.Elem(), seen))
	case reflect.Struct:
		return cmp.Or(checkFields(t, seen), checkNames(t, "", map[string]string{}, nil))
	case reflect.Interface, reflect.Func, reflect.Chan, reflect.Uintptr, reflect.UnsafePointer, reflect.Complex64, reflect.Complex128:
		return fmt.Errorf("%v is of kind %v; use a concrete data type", t, t.Kind())
	}
	return nil
}

func checkFields(t reflect.Type, seen map[reflect.Type]bool) error {
	for f := range t.Fields() {
		switch tag := f.Tag.Get("cbor"); {
		case f.Name == "_" || tag == "-":
			continue
		case tag == "" && f.Tag.Get("json") == "-":
			return fmt.Errorf("the json tag of field %s would leave it out; give it a cbor tag", f.Name)
		case !f.IsExported() && (!f.Anonymous || f.Type.Kind() != reflect.Struct):
			return fmt.Errorf("field %s is not exported", f.Name)
		}
		if err := checkType(f.Type, seen); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return nil
}

// checkNames refuses two fields of one name, embedded ones included, of which the encoder would drop
// one or both. owners has the path of each name so far, and outer the structs that embed t.
func checkNames(t reflect.Type, path string, owners map[string]string, outer []reflect.Type) error {
	if slices.Contains(outer, t) {
		return fmt.Errorf("%v embeds itself; give the field a name", t)
	}
	for f := range t.Fields() {
		tag, inner := cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json")), f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		name, _, _ := strings.Cut(tag, ",")
		switch flattened := f.Anonymous && name == "" && inner.Kind() == reflect.Struct; {
		case f.Name == "_" || tag == "-":
		case flattened && encodesItself(inner):
			return fmt.Errorf("the embedded %v would lose its encoding; give the field a name", f.Type)
		case flattened:
			if err := checkNames(inner, path+f.Name+".", owners, append(outer, t)); err != nil {
				return err
			}
		default:
			if name = cmp.Or(name, f.Name); owners[name] != "" {
				return fmt.Errorf("fields %s and %s are both named %q; give one a cbor tag", owners[name], path+f.Name, name)
			}
			owners[name] = path + f.Name
		}
	}
	return nil
}

// checkEmbedded refuses a struct that may have inherited its encoding, and would lose its other fields.
func checkEmbedded(t reflect.Type) error {
	if t.Kind() != reflect.Struct || t.NumField() < 2 {
		return nil
	}
	for f := range t.Fields() {
		if f.Anonymous && (encodesItself(f.Type) || f.Type.Kind() == reflect.Pointer && encodesItself(f.Type.Elem())) {
			return fmt.Errorf("the encoding of the embedded %v would replace that of %v; give the field a name", f.Type, t)
		}
	}
	return nil
}

func encodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return t == reflect.TypeFor[big.Int]() ||
		p.Implements(reflect.TypeFor[fxamacker.Marshaler]()) && p.Implements(reflect.TypeFor[fxamacker.Unmarshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.BinaryMarshaler]()) && p.Implements(reflect.TypeFor[encoding.BinaryUnmarshaler]())
}
