package codec

import (
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/internal/long"
)

// Types that package reflect cannot make.
type (
	Inner struct {
		At   time.Time
		Tags []string `json:",omitempty"`
	}
	Marker   struct{}
	private  struct{ Due *time.Time }
	embedder struct {
		*Inner
		*Marker
		private
	}
	tuple struct {
		_ struct{} `cbor:",toarray"`
		*Inner
		Labels map[string]int
	}
	tree struct {
		At       time.Time `json:",omitzero"`
		Children []tree    `json:",omitempty"`
	}
	stamp struct{ time.Time }
)

func oneOf[T any](t *rapid.T, choices ...T) T { return rapid.SampledFrom(choices).Draw(t, "choice") }

func drawType(t *rapid.T, depth int) reflect.Type {
	if depth == 0 {
		return reflect.TypeOf(oneOf[any](t, time.Time{}, embedder{}, 0.0, "", tree{}, stamp{}, tuple{}, byte(0), int64(0), uint32(0), false, float32(0), big.Int{}, netip.Addr{}))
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
	require.NoError(t, err)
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

// dump prints all that a program can observe of a value, without the code under test.
func dump(v reflect.Value) string {
	var parts []string
	switch k := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		at := v.Interface().(time.Time)
		return fmt.Sprintf("%v %p", at, at.Location())
	case v.Type() == reflect.TypeFor[big.Int]():
		return new(v.Interface().(big.Int)).String()
	case (k == reflect.Pointer || k == reflect.Slice || k == reflect.Map) && v.IsNil():
		return "nil"
	case k == reflect.Pointer:
		return "&" + dump(v.Elem())
	case k == reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, dump(v.Field(i)))
		}
	case k == reflect.Slice || k == reflect.Array || k == reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, dump(key)+":"+dump(value))
		}
		slices.Sort(parts)
	default:
		return fmt.Sprintf("%#v", v)
	}
	return fmt.Sprint(parts)
}

func schemaOf(t require.TestingT, of reflect.Type) *Schema {
	l, err := newLibrary(of)
	require.NoError(t, err)
	return newSchema(of, l)
}

func save(t require.TestingT, s *Schema, v reflect.Value, form Form) []byte {
	raw, err := s.Save(nil, v.Addr().Interface(), form)
	require.NoError(t, err)
	return raw
}

func load(t require.TestingT, s *Schema, raw []byte, check Check) reflect.Value {
	v := s.New()
	require.NoError(t, s.Decode(raw, v, check))
	return reflect.ValueOf(v).Elem()
}

// forValues checks a property of generated structs, on machines in several time zones.
func forValues(t *testing.T, property func(t *rapid.T, s *Schema, v reflect.Value)) {
	defer func(was *time.Location) { time.Local = was }(time.Local)
	for range long.N(5, 200) {
		rapid.Check(t, func(t *rapid.T) {
			time.Local = drawZone(t)
			v := reflect.New(reflect.StructOf(drawFields(t, 3))).Elem()
			for i := range v.NumField() {
				fill(t, v.Field(i), 7)
			}
			property(t, schemaOf(t, v.Type()), v)
		})
	}
}

func TestRestoredValueEqualsLiveValue(t *testing.T) {
	forValues(t, func(t *rapid.T, s *Schema, given reflect.Value) {
		before, live := dump(given), copyOf(given)
		s.Normalize(live.Addr().Interface())
		require.Equal(t, before, dump(given), "shared memory must not change")
		require.False(t, s.Normalize(live.Addr().Interface()))
		restored := load(t, s, save(t, s, live, Sparse), Exact)
		require.Equal(t, dump(live), dump(restored))
		for _, form := range []Form{Sparse, Comparable, Outline} {
			require.Equal(t, save(t, s, live, form), save(t, s, restored, form))
		}
	})
}

func TestInheritedValueDoesNotDependOnRestarts(t *testing.T) {
	forValues(t, func(t *rapid.T, s *Schema, live reflect.Value) {
		restarted := load(t, s, save(t, s, live, Plain), IgnoreUnknown)
		s.Inherit(live.Addr().Interface())
		s.Inherit(restarted.Addr().Interface())
		require.Equal(t, dump(live), dump(restarted))
	})
}

func TestPruningKeepsTheValue(t *testing.T) {
	forValues(t, func(t *rapid.T, s *Schema, v reflect.Value) {
		plain := save(t, s, v, Plain)
		pruned, err := s.Prune(nil, plain, "")
		require.NoError(t, err)
		want := load(t, s, plain, IgnoreZero)
		s.Normalize(want.Addr().Interface())
		require.Equal(t, dump(want), dump(load(t, s, pruned, Exact)))
	})
}

func TestOlderTypeReadsAllOrNothing(t *testing.T) {
	forValues(t, func(t *rapid.T, s *Schema, v reflect.Value) {
		s.Normalize(v.Addr().Interface())
		older := schemaOf(t, reflect.StructOf(slices.Collect(v.Type().Fields())[1:]))
		raw, read := save(t, s, v, Sparse), older.New()
		err := older.Decode(raw, read, Exact)
		require.Equal(t, dump(v.Field(0)) == dump(reflect.Zero(v.Field(0).Type())), err == nil, "%v", err)
		described, describeErr := older.Describe().Schema()
		require.NoError(t, describeErr)
		require.Equal(t, err == nil, described.Decode(raw, described.New(), Exact) == nil, "its description")
		if err == nil {
			require.Equal(t, raw, save(t, older, reflect.ValueOf(read).Elem(), Sparse))
		}
	})
}

// The first round trip drops the marker. Only then is the struct zero, so the second drops the sign.
func TestInheritFollowsLossesThatTakeSeveralRestarts(t *testing.T) {
	type part struct {
		*Marker
		X float64
	}
	type whole struct {
		Part part `cbor:",omitzero"`
	}
	v := whole{part{&Marker{}, math.Copysign(0, -1)}}
	schemaOf(t, reflect.TypeOf(v)).Inherit(&v)
	require.False(t, math.Signbit(v.Part.X))
}
