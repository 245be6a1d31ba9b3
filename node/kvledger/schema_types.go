package kvledger

import (
	"encoding/hex"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	fxamacker "github.com/fxamacker/cbor/v2"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/roundtrip"
	"github.com/synodkit/synod/node/testnet/spec"
)

// typeSet collects the descriptions of Go types. Keys have their own, because their encoding ignores
// tags and methods.
type typeSet struct {
	byName       map[string]spec.Type
	values, keys map[reflect.Type]string
}

func newTypeSet() typeSet {
	return typeSet{byName: map[string]spec.Type{}, values: map[reflect.Type]string{}, keys: map[reflect.Type]string{}}
}

// addValue describes the type of arguments or of a table's values, and returns its name.
func (s typeSet) addValue(t reflect.Type) string {
	if s.values[t] == "" {
		s.values[t] = s.reserve(t.String())
		s.byName[s.values[t]] = s.describeValue(t)
	}
	return s.values[t]
}

// addKey is the same for a table's keys.
func (s typeSet) addKey(t reflect.Type) string {
	if s.keys[t] == "" {
		s.keys[t] = s.reserve("key " + t.String())
		s.byName[s.keys[t]] = s.describeKey(t)
	}
	return s.keys[t]
}

// reserve takes a free name. Types of different packages or functions may print alike.
func (s typeSet) reserve(wanted string) string {
	name := wanted
	for n := 2; ; n++ {
		if _, taken := s.byName[name]; !taken {
			s.byName[name] = spec.Type{}
			return name
		}
		name = fmt.Sprintf("%s#%d", wanted, n)
	}
}

func (s typeSet) describeKey(t reflect.Type) spec.Type {
	if t.Kind() != reflect.Struct {
		return describePlain(t, s.addKey)
	}
	out := spec.Type{Kind: "struct", Fields: []spec.TypeField{}}
	for f := range t.Fields() {
		out.Fields = append(out.Fields, spec.TypeField{Name: f.Name, Type: s.addKey(f.Type)})
	}
	return out
}

func (s typeSet) describeValue(t reflect.Type) spec.Type {
	switch own := roundtrip.Encoders(t); {
	case t == reflect.TypeFor[time.Time]():
		return spec.Type{Kind: "time"}
	case t == reflect.TypeFor[big.Int]():
		return spec.Type{Kind: "bigint"}
	case own&roundtrip.CBOR != 0:
		return spec.Type{Kind: "cbor"}
	case own&roundtrip.Binary != 0:
		return spec.Type{Kind: "bytes"}
	case t.Kind() != reflect.Struct:
		return describePlain(t, s.addValue)
	}
	out := spec.Type{Kind: "struct", Fields: []spec.TypeField{}}
	tuple := isTuple(t)
	if tuple {
		out.Kind = "tuple"
	}
	for _, f := range encodedFields(t) {
		field := spec.TypeField{Name: f.Key, Type: s.addValue(f.Type)}
		if !tuple {
			field.IntKey = intKey(f)
			field.Omit = omittedEncoding(f)
		}
		out.Fields = append(out.Fields, field)
	}
	return out
}

// describePlain describes any type but a struct by its kind. add describes the types within it.
func describePlain(t reflect.Type, add func(reflect.Type) string) spec.Type {
	var length *int
	if t.Kind() == reflect.Array {
		length = new(t.Len())
	}
	switch zero := reflect.Zero(t); {
	case t == reflect.TypeFor[sign.PublicKey]():
		return spec.Type{Kind: "address"}
	case t == reflect.TypeFor[time.Duration]():
		return spec.Type{Kind: "int", Bits: t.Bits(), Duration: true}
	case t.Kind() == reflect.Bool, t.Kind() == reflect.String:
		return spec.Type{Kind: t.Kind().String()}
	case zero.CanUint():
		return spec.Type{Kind: "uint", Bits: t.Bits()}
	case zero.CanInt():
		return spec.Type{Kind: "int", Bits: t.Bits()}
	case zero.CanFloat():
		return spec.Type{Kind: "float", Bits: t.Bits()}
	case isBytes(t):
		return spec.Type{Kind: "bytes", Length: length}
	case t.Kind() == reflect.Pointer:
		return spec.Type{Kind: "optional", Elem: add(t.Elem())}
	case t.Kind() == reflect.Map:
		return spec.Type{Kind: "map", Key: add(t.Key()), Elem: add(t.Elem())}
	}
	return spec.Type{Kind: "list", Length: length, Elem: add(t.Elem())} // roundtrip.CheckType refuses all else
}

// isTuple reports whether the codec writes a struct as an array.
func isTuple(t reflect.Type) bool {
	f, _ := t.FieldByName("_")
	return slices.Contains(strings.Split(f.Tag.Get("cbor"), ",")[1:], "toarray")
}

// intKey returns the number that stands for a field in the encoding, or nil if its name does.
func intKey(f roundtrip.Field) *int64 {
	n, err := strconv.ParseInt(f.Key, 10, 64)
	if err != nil || !f.HasOption("keyasint") {
		return nil
	}
	return &n
}

// omittedEncoding returns TypeField.Omit: in hex, the encoding of the value for which a map omits the
// field, or "" if the field is required. It asks the codec, whose idea of "empty" has many cases.
func omittedEncoding(f roundtrip.Field) string {
	if !f.HasOption("omitempty") && !f.HasOption("omitzero") {
		return ""
	}
	defer func() { _ = recover() }() // a type's own encoder need not expect its zero value
	alone := reflect.StructOf([]reflect.StructField{{Name: "Field", Type: f.Type, Tag: f.Tag}})
	const emptyMap = "\xa0"
	if raw, _ := fxamacker.Marshal(reflect.New(alone).Interface()); string(raw) != emptyMap {
		return ""
	}
	zero, _ := roundtrip.Tagged.Marshal(reflect.New(f.Type).Interface()) // no client can send it if this fails
	return hex.EncodeToString(zero)
}
