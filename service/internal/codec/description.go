package codec

import (
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"time"

	fxamacker "github.com/fxamacker/cbor/v2"
)

// describedMax bounds the parts of a Description, in which a type that is used twice appears twice.
const describedMax = 1 << 14

// Description is the structure of a type, which a later program can check values against. It is
// stored as JSON. The kind is empty, and accepts anything, for a type that decodes itself or recurs.
type Description struct {
	Kind   string        `json:"kind,omitempty"`
	Tag    string        `json:"tag,omitempty"`    // of a field
	Length int           `json:"length,omitempty"` // of an array
	Parts  []Description `json:"parts,omitempty"`
}

// Describe returns the type's description.
func (s *Schema) Describe() Description { return s.root.describe(nil, new(describedMax)) }

func (s *shape) describe(outer []*shape, room *int) (d Description) {
	if *room--; *room < 0 || s.kind == opaqueKind || slices.Contains(outer, s) {
		return d
	}
	switch d.Kind, outer = s.typ.Kind().String(), append(outer, s); {
	case s.kind == tupleKind:
		d.Kind = "tuple"
	case s.kind == listKind:
		d.Length = s.length
	case s.kind != structKind && s.typ.Kind() == reflect.Struct:
		d.Kind = s.typ.String()
	}
	for _, part := range []*shape{s.key, s.elem} {
		if part != nil {
			d.Parts = append(d.Parts, part.describe(outer, room))
		}
	}
	if s.kind == listKind && s.elem.typ.Kind() == reflect.Uint8 { // bytes, whatever their methods
		d.Parts[0].Kind = "uint8"
	}
	for _, f := range s.fields {
		part := f.describe(outer, room)
		if f.indirect { // it is encoded even if it is zero
			part = Description{}
		}
		if major, _, name := readHead(f.key); major == majorText {
			part.Tag = string(name) + ","
		} else {
			part.Tag = describe(f.key) + ",keyasint"
		}
		d.Parts = append(d.Parts, part)
	}
	return d
}

// Complete reports whether every part has a kind, so that a value that fits also fits the described type.
func (d Description) Complete() bool {
	return d.Kind != "" && !slices.ContainsFunc(d.Parts, func(part Description) bool { return !part.Complete() })
}

// Schema returns the schema of a type that decodes all that the described one does.
func (d Description) Schema() (_ *Schema, err error) {
	defer catch("reader of a type's description", &err)
	t := d.reflectType()
	l, err := newLibrary(t)
	if err != nil {
		return nil, err
	}
	return newSchema(t, l), nil
}

func (d Description) reflectType() reflect.Type {
	switch d.Kind {
	case "ptr":
		return reflect.PointerTo(d.Parts[0].reflectType())
	case "slice":
		return reflect.SliceOf(d.Parts[0].reflectType())
	case "array":
		return reflect.ArrayOf(d.Length, d.Parts[0].reflectType())
	case "map":
		if key := d.Parts[0].reflectType(); key.Comparable() {
			return reflect.MapOf(key, d.Parts[1].reflectType())
		}
	case "struct", "tuple":
		var fields []reflect.StructField
		if d.Kind == "tuple" {
			fields = append(fields, reflect.StructField{Name: "_", PkgPath: "codec", Type: reflect.TypeFor[struct{}](), Tag: `cbor:",toarray"`})
		}
		for i, part := range d.Parts {
			fields = append(fields, reflect.StructField{Name: fmt.Sprint("F", i), Type: part.reflectType(), Tag: reflect.StructTag(fmt.Sprintf("cbor:%q", part.Tag))})
		}
		return reflect.StructOf(fields)
	}
	for _, leaf := range []any{
		false, "", 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0),
		float32(0), 0.0, time.Time{}, big.Int{},
	} {
		if t := reflect.TypeOf(leaf); t.String() == d.Kind {
			return t
		}
	}
	return reflect.TypeFor[fxamacker.RawMessage]()
}
