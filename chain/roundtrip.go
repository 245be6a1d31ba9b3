package chain

import (
	"encoding"
	"fmt"
	"math/big"
	"reflect"
	"time"
	"unicode/utf8"

	fxamacker "github.com/fxamacker/cbor/v2"
)

// valueDepthMax ends the walk of a cyclic value. It is far above the nesting that Unmarshal accepts.
const valueDepthMax = 256

// checkValue returns an error if a part of v would be encoded but refused or changed by decoding.
// It does not read byte strings, so it costs much less than a trial decoding.
func checkValue(v reflect.Value, depth int) error {
	if depth > valueDepthMax {
		return fmt.Errorf("the value is cyclic or nested more than %d deep", valueDepthMax)
	}
	if !v.IsValid() || isScalar(v.Type()) {
		return nil
	}
	switch t := v.Type(); {
	case t == reflect.TypeFor[time.Time]() && v.CanInterface():
		if at := v.Interface().(time.Time); at.Nanosecond() != 0 {
			return fmt.Errorf("time %v has a fraction of a second: truncate it, or store UnixNano", at)
		}
		return nil
	case encodesItself(t):
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return fmt.Errorf("string %.32q is not UTF-8: use []byte", v.String())
		}
	case reflect.Pointer, reflect.Interface:
		return checkReference(v, depth)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isScalar(v.Type().Elem()); i++ {
			if err := checkValue(v.Index(i), depth+1); err != nil {
				return err
			}
		}
	case reflect.Map:
		return checkMap(v, depth)
	case reflect.Struct:
		return checkStruct(v, depth, false)
	}
	return nil
}

func isScalar(t reflect.Type) bool { return t.Kind() >= reflect.Bool && t.Kind() <= reflect.Float64 }

func encodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return t == reflect.TypeFor[big.Int]() ||
		p.Implements(reflect.TypeFor[fxamacker.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
}

func checkReference(v reflect.Value, depth int) error {
	switch {
	case v.IsNil():
		return nil
	case v.Kind() == reflect.Interface && v.NumMethod() > 0:
		return fmt.Errorf("a %v cannot be decoded into the interface %v", v.Elem().Type(), v.Type())
	case v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Pointer && v.Elem().IsNil():
		return fmt.Errorf("a %v that points to nil would be decoded as nil", v.Type())
	}
	return checkValue(v.Elem(), depth+1)
}

// checkMap also refuses different keys with one encoding, such as two pointers to equal values.
func checkMap(v reflect.Value, depth int) error {
	kind := v.Type().Key().Kind()
	distinct := kind == reflect.String || kind <= reflect.Uint64
	seen := map[string]bool{}
	for key, value := range v.Seq2() {
		for _, part := range []reflect.Value{key, value} {
			if err := checkValue(part, depth+1); err != nil {
				return err
			}
		}
		if distinct || !key.CanInterface() {
			continue
		}
		raw, err := encodeValue(key.Interface())
		if err != nil {
			return err
		}
		if seen[string(raw)] {
			return fmt.Errorf("two keys of a %v are both encoded as %.32x", v.Type(), raw)
		}
		seen[string(raw)] = true
	}
	return nil
}

// checkStruct skips unexported fields, as the encoder does, but refuses a value that has no others.
func checkStruct(v reflect.Value, depth int, embedded bool) error {
	encoded, dropped := false, false
	for i := range v.NumField() {
		f, value := v.Type().Field(i), v.Field(i)
		var err error
		switch {
		case f.Tag.Get("cbor") == "-" || f.Tag.Get("cbor") == "" && f.Tag.Get("json") == "-":
		case f.Anonymous && reflect.Indirect(value).Kind() == reflect.Struct && depth < valueDepthMax:
			encoded, err = true, checkStruct(reflect.Indirect(value), depth+1, true)
		case f.IsExported():
			encoded, err = true, checkValue(value, depth+1)
		default:
			dropped = dropped || !value.IsZero()
		}
		if err != nil {
			return err
		}
	}
	if dropped && !encoded && !embedded {
		return fmt.Errorf("%v has only unexported fields, so its value would be lost", v.Type())
	}
	return nil
}
