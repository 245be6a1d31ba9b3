package kvledgertest

import (
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"time"

	"github.com/synodkit/synod/internal/roundtrip"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// fullSample returns an addressable value in which no field is omitted as empty, and no number fits a
// narrower type.
func fullSample(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	fill(v, nil)
	return v
}

// fill sets a zero value. outer holds the types that contain it.
func fill(v reflect.Value, outer []reflect.Type) {
	t := v.Type()
	switch {
	case !v.CanSet() && t.Kind() != reflect.Struct: // an unexported struct may be embedded, with exported fields
	case v.CanSet() && t == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(math.MaxUint32, 0).UTC()))
	case v.CanSet() && t == reflect.TypeFor[big.Int]():
		v.Addr().Interface().(*big.Int).Lsh(big.NewInt(1), 64)
	case v.CanUint():
		v.SetUint(math.MaxUint64 >> (64 - t.Bits()))
	case v.CanInt():
		v.SetInt(math.MinInt64 >> (64 - t.Bits()))
	case v.CanFloat():
		v.SetFloat(math.Pi)
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString("a")
	case !slices.Contains(outer, t): // a recursive type has no end
		fillParts(v, append(outer, t))
	}
	// A type's own codec may refuse a made-up value, which must not cost the sample its other fields.
	if v.CanSet() && roundtrip.Encoders(t) != 0 {
		if _, ok := encodeSample(v); !ok {
			v.SetZero()
		}
	}
}

// fillParts fills all fields of a struct, and one element of any other type that has elements.
func fillParts(v reflect.Value, outer []reflect.Type) {
	switch t := v.Type(); t.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, outer)
		}
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		fill(v.Elem(), outer)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		fill(v.Index(0), outer)
	case reflect.Array:
		if v.Len() > 0 {
			fill(v.Index(0), outer)
		}
	case reflect.Map:
		key := reflect.New(t.Key()).Elem()
		value := reflect.New(t.Elem()).Elem()
		fill(key, outer)
		fill(value, outer)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, value)
	}
}

// encodeSample returns an addressable value as a table stores it, unless its codec refuses it.
func encodeSample(v reflect.Value) (raw []byte, ok bool) {
	defer func() { _ = recover() }() // a type's own codec need not expect a made-up value
	raw, err := valuecodec.Marshal(v.Addr().Interface())
	return raw, err == nil
}

// decodeSample returns why a table with values of type t cannot read raw.
func decodeSample(raw []byte, t reflect.Type) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the decoder of %v panicked: %v", t, p)
		}
	}()
	return valuecodec.Unmarshal(raw, reflect.New(t).Interface())
}
