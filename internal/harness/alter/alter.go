package alter

import (
	"bytes"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
)

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// Fields returns a copy of v, and its innermost fields, which can be set even if they are private.
func Fields(v any) (whole reflect.Value, all []reflect.Value) {
	whole = reflect.New(reflect.TypeOf(v)).Elem()
	whole.Set(reflect.ValueOf(v))
	var visit func(reflect.Value)
	visit = func(v reflect.Value) {
		if v.Kind() != reflect.Struct {
			all = append(all, reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem())
			return
		}
		for i := range v.NumField() {
			visit(v.Field(i))
		}
	}
	visit(whole)
	return whole, all
}

// Add changes a field if it is an integer, and reports whether it is.
func Add(field reflect.Value, n int64) bool {
	switch {
	case field.CanInt():
		field.SetInt(field.Int() + n)
	case field.CanUint():
		field.SetUint(field.Uint() + uint64(n))
	}
	return field.CanInt() || field.CanUint()
}

// Mutate changes one field of v: to that of the donor, to a number nearby or far away, or to less.
func Mutate(r *rand.Rand, v, donor any) any {
	whole, own := Fields(v)
	if len(own) == 0 {
		return v
	}
	_, others := Fields(donor)
	switch i := r.IntN(len(own)); {
	case !own[i].Equal(others[i]) && r.IntN(3) > 0:
		own[i].Set(others[i])
	case Add(own[i], pick[int64](r, -2, -1, -1, 1, 1, 1, 2, 3, math.MaxInt32)):
	case own[i].Kind() == reflect.String: // often a packed list
		s := own[i].String()
		parts := 2 + r.IntN(3)
		own[i].SetString(pick(r, "", s[:len(s)/parts], s[len(s)/parts:], string(bytes.Repeat([]byte(s[:len(s)/parts]), parts))))
	default:
		own[i].SetZero()
	}
	return whole.Interface()
}

// Pad lengthens the last string in v by n bytes, if it has one.
func Pad(v any, n int) any {
	whole, all := Fields(v)
	for _, field := range slices.Backward(all) {
		if field.Kind() == reflect.String {
			field.SetString(field.String() + string(make([]byte, n)))
			break
		}
	}
	return whole.Interface()
}
