package codec

import (
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/roundtrip/roundtriptest"
)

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
	for range long.N(5, 200) {
		roundtriptest.Check(t, func(t *rapid.T, v reflect.Value) { property(t, schemaOf(t, v.Type()), v) })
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
		*roundtriptest.Marker
		X float64
	}
	type whole struct {
		Part part `cbor:",omitzero"`
	}
	v := whole{part{&roundtriptest.Marker{}, math.Copysign(0, -1)}}
	schemaOf(t, reflect.TypeOf(v)).Inherit(&v)
	require.False(t, math.Signbit(v.Part.X))
}
