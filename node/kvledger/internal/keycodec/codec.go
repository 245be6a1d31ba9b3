package keycodec

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
)

const (
	stringEnd   = "\x00\x01"
	escapedZero = "\x00\xff"
	signBit     = 1 << 63
)

// Append appends the encoding of an addressable value. An error depends only on its type.
func Append(b []byte, v reflect.Value) (_ []byte, err error) {
	switch {
	case !v.CanSet():
		return nil, fmt.Errorf("a key has an unexported field of type %v", v.Type())
	case v.Kind() == reflect.String:
		return append(append(b, strings.ReplaceAll(v.String(), "\x00", escapedZero)...), stringEnd...), nil
	case v.CanUint():
		return binary.BigEndian.AppendUint64(b, v.Uint()), nil
	case v.CanInt():
		return binary.BigEndian.AppendUint64(b, uint64(v.Int())^signBit), nil
	case isByteArray(v):
		return append(b, v.Bytes()...), nil
	case v.Kind() != reflect.Array && v.Kind() != reflect.Struct:
		return nil, fmt.Errorf("a key has type %v, want a string, an integer, or an array or struct of those", v.Type())
	}
	for _, part := range parts(v) {
		if b, err = Append(b, part); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// Decode sets v, whose type Append must accept. It reports whether raw is a key of that type.
func Decode(raw string, v reflect.Value) bool {
	rest, ok := cut(raw, v)
	return ok && rest == ""
}

func cut(raw string, v reflect.Value) (rest string, ok bool) {
	switch {
	case v.Kind() == reflect.String:
		text, rest, ok := strings.Cut(raw, stringEnd)
		v.SetString(strings.ReplaceAll(text, escapedZero, "\x00"))
		return rest, ok
	case (v.CanUint() || v.CanInt()) && len(raw) < 8:
		return "", false
	case v.CanUint():
		n := binary.BigEndian.Uint64([]byte(raw[:8]))
		v.SetUint(n)
		return raw[8:], !v.OverflowUint(n)
	case v.CanInt():
		n := int64(binary.BigEndian.Uint64([]byte(raw[:8])) ^ signBit)
		v.SetInt(n)
		return raw[8:], !v.OverflowInt(n)
	case isByteArray(v):
		n := copy(v.Bytes(), raw)
		return raw[n:], n == v.Len()
	}
	for _, part := range parts(v) {
		if raw, ok = cut(raw, part); !ok {
			return "", false
		}
	}
	return raw, true
}

func isByteArray(v reflect.Value) bool {
	return v.Kind() == reflect.Array && v.Type().Elem().Kind() == reflect.Uint8
}

// parts returns the elements of an array or the fields of a struct.
func parts(v reflect.Value) (all []reflect.Value) {
	if v.Kind() == reflect.Array {
		for i := range v.Len() {
			all = append(all, v.Index(i))
		}
		return all
	}
	for i := range v.NumField() {
		all = append(all, v.Field(i))
	}
	return all
}
