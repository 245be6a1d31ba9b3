package roundtriptest

import (
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"testing"
	"time"
	_ "time/tzdata" // the machine may have no zones

	"pgregory.net/rapid"
)

// Check tests a property of generated, addressable structs, on machines in several time zones.
func Check(t *testing.T, property func(t *rapid.T, v reflect.Value)) {
	defer func(was *time.Location) { time.Local = was }(time.Local)
	rapid.Check(t, func(t *rapid.T) {
		ChangeZone(t)
		v := reflect.New(reflect.StructOf(drawFields(t, 3))).Elem()
		for i := range v.NumField() {
			fill(t, v.Field(i), 7)
		}
		property(t, v)
	})
}

// ChangeZone lets the rest of a property run as on another machine.
func ChangeZone(t *rapid.T) { time.Local = drawZone(t) }

// Types that package reflect cannot make.
type (
	// Inner is embedded by the others.
	Inner struct {
		At   time.Time
		Tags []string `json:",omitempty"`
	}
	// Marker has nothing to encode.
	Marker  struct{}
	private struct{ Due *time.Time }
	// Embedder embeds pointers and an unexported struct.
	Embedder struct {
		*Inner
		*Marker
		private
	}
	// Tuple is encoded as an array.
	Tuple struct {
		_ struct{} `cbor:",toarray"`
		*Inner
		Labels map[string]int
	}
	// Tree is recursive.
	Tree struct {
		At       time.Time `json:",omitzero"`
		Children []Tree    `json:",omitempty"`
	}
	// Stamp inherits the encoding of its time.
	Stamp struct{ time.Time }
)

func oneOf[T any](t *rapid.T, choices ...T) T { return rapid.SampledFrom(choices).Draw(t, "choice") }

func drawType(t *rapid.T, depth int) reflect.Type {
	if depth == 0 {
		return reflect.TypeOf(oneOf[any](t, time.Time{}, Embedder{}, 0.0, "", Tree{}, Stamp{}, Tuple{}, byte(0), int64(0), uint32(0), false, float32(0), big.Int{}, netip.Addr{}))
	}
	switch oneOf(t, reflect.Struct, reflect.Pointer, reflect.Map, reflect.Slice, reflect.Array, reflect.Invalid) {
	case reflect.Struct:
		return reflect.StructOf(drawFields(t, depth))
	case reflect.Pointer:
		return reflect.PointerTo(drawType(t, depth-1))
	case reflect.Map:
		return reflect.MapOf(reflect.TypeOf(oneOf[any](t, "", int8(0), [2]byte{}, struct{ A, B bool }{}, netip.Addr{})), drawType(t, depth-1))
	case reflect.Slice:
		return reflect.SliceOf(drawType(t, depth-1))
	case reflect.Array:
		return reflect.ArrayOf(oneOf(t, 2, 1, 0), drawType(t, depth-1))
	}
	return drawType(t, 0)
}

func drawFields(t *rapid.T, depth int) (fields []reflect.StructField) {
	count := oneOf(t, 2, 3, 1, 4, 30)
	for i := range count {
		tag := oneOf(t, `json:",omitempty"`, "", `cbor:",omitzero"`, fmt.Sprintf(`cbor:"%d,keyasint"`, i-2), fmt.Sprintf(`json:"n%d"`, i))
		fields = append(fields, reflect.StructField{Name: fmt.Sprint("F", i), Type: drawType(t, max(depth-1-count/10, 0)), Tag: reflect.StructTag(tag)})
	}
	return fields
}

func drawZone(t *rapid.T) *time.Location {
	zone, err := time.LoadLocation(oneOf(t, "Europe/Berlin", "UTC", "Asia/Kolkata", "America/New_York"))
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// fill draws a value. Zero and empty parts are frequent, since those are what encoders confuse.
func fill(t *rapid.T, v reflect.Value, depth int) {
	if depth == 0 || oneOf(t, false, false, true) {
		return
	}
	switch v.Type() {
	case reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(oneOf[int64](t, 1.8e9, 1.815e9, 0, 2e11), oneOf[int64](t, 0, 1)).In(drawZone(t))))
		return
	case reflect.TypeFor[big.Int]():
		v.Set(reflect.ValueOf(*new(big.Int).Lsh(big.NewInt(oneOf[int64](t, 1, -3)), oneOf[uint](t, 0, 63, 200))))
		return
	case reflect.TypeFor[netip.Addr]():
		v.Set(reflect.ValueOf(netip.IPv6Loopback()))
		return
	}
	fresh := func(of reflect.Type) reflect.Value { p := reflect.New(of).Elem(); fill(t, p, depth-1); return p }
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(fresh(v.Type().Elem()).Addr())
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range oneOf(t, 0, 1, 3) {
			v.SetMapIndex(fresh(v.Type().Key()), fresh(v.Type().Elem()))
		}
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), oneOf(t, 0, 1, 2), 2))
		}
		for i := range v.Len() {
			fill(t, v.Index(i), depth-1)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			fill(t, v.Field(i), depth-1)
		}
	case reflect.String:
		v.SetString(oneOf(t, "a", "\x00", "\xff"))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float32, reflect.Float64:
		v.SetFloat(oneOf(t, math.Copysign(0, -1), 0.1, math.Inf(1), math.NaN()))
	default:
		v.Set(reflect.ValueOf(rapid.Int64().Draw(t, "integer")).Convert(v.Type()))
	}
}
