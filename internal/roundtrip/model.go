package roundtrip

import (
	"cmp"
	"encoding"
	"math/big"
	"reflect"
	"slices"
	"strings"

	fxamacker "github.com/fxamacker/cbor/v2"
)

// Role is what the encoder does with a struct field.
type Role uint8

// The roles.
const (
	Encoded    Role = iota // under its key
	Flattened              // an embedded struct, or a pointer to one, whose fields join the outer ones
	Excluded               // by its tag
	Unexported             // and therefore dropped
)

// Field is a struct field as the encoder sees it.
type Field struct {
	reflect.StructField
	Role    Role
	Key     string
	options string
}

// FieldOf describes field i of a struct type.
func FieldOf(t reflect.Type, i int) Field {
	f := Field{StructField: t.Field(i)}
	tag := cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json"))
	f.Key, f.options, _ = strings.Cut(tag, ",")
	switch embedsStruct := f.Anonymous && f.Target().Kind() == reflect.Struct; {
	case tag == "-":
		f.Role = Excluded
	case embedsStruct && f.Key == "":
		f.Role = Flattened
	case !embedsStruct && !f.IsExported():
		f.Role = Unexported
	}
	f.Key = cmp.Or(f.Key, f.Name)
	return f
}

// StoredFields returns the fields of a struct type that are encoded or flattened.
func StoredFields(t reflect.Type) (stored []Field) {
	for i := range t.NumField() {
		if f := FieldOf(t, i); f.Role == Encoded || f.Role == Flattened {
			stored = append(stored, f)
		}
	}
	return stored
}

// Target returns the field's type, or the type that it points to.
func (f Field) Target() reflect.Type {
	if f.Type.Kind() == reflect.Pointer {
		return f.Type.Elem()
	}
	return f.Type
}

// HasOption reports whether the field's tag has an option, such as "keyasint".
func (f Field) HasOption(name string) bool {
	return slices.Contains(strings.Split(f.options, ","), name)
}

// Methods is a set of the ways in which a type takes over its encoding or its decoding.
type Methods uint8

// The ways. A big.Int counts as having CBOR methods.
const (
	CBOR Methods = 1 << iota
	Binary
)

// Encoders returns the marshalling methods of a type.
func Encoders(t reflect.Type) Methods {
	return methods(t, reflect.TypeFor[fxamacker.Marshaler](), reflect.TypeFor[encoding.BinaryMarshaler]())
}

// Decoders returns the unmarshalling methods of a type.
func Decoders(t reflect.Type) Methods {
	return methods(t, reflect.TypeFor[fxamacker.Unmarshaler](), reflect.TypeFor[encoding.BinaryUnmarshaler]())
}

func methods(t, cbor, binary reflect.Type) (m Methods) {
	p := reflect.PointerTo(t)
	if p.Implements(cbor) || t == reflect.TypeFor[big.Int]() {
		m |= CBOR
	}
	if p.Implements(binary) {
		m |= Binary
	}
	return m
}
