package stm

import (
	"cmp"
	"context"
	"iter"
	"reflect"
)

// Watch yields q's value, and then each new one. Values that were replaced while the loop was busy are skipped; the last
// one never is. If q retries, Watch waits. It ends when the loop does, or with an error once ctx is done, even if a
// new value is ready. Values are compared as by ==, except that a NaN equals a NaN, also in a field or an element.
// After a NaN, a slice, map or function in an interface is not compared.
func Watch[T comparable](ctx context.Context, q func(tx *Tx) T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		cancelled := func() bool {
			err := ended(ctx)
			if err != nil {
				var none T
				yield(none, err)
			}
			return err != nil
		}
		if cancelled() {
			return
		}
		x, err := Query(ctx, q)
		for {
			if !yield(x, err) || err != nil || cancelled() {
				return
			}
			last := x
			x, err = Atomically(ctx, func(tx *Tx) (T, error) {
				x := q(tx)
				if same(x, last) {
					return x, ErrRetry
				}
				return x, nil
			})
		}
	}
}

// same is equality in which a NaN equals a NaN. Only values that hold one differ from themselves, and pay for reflection.
func same[T comparable](a, b T) bool {
	return a == b || a != a && b != b && sameParts(reflect.ValueOf(a), reflect.ValueOf(b)) //nolint:staticcheck
}

// sameParts is same, field by field and element by element.
func sameParts(a, b reflect.Value) bool {
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() { // interfaces may be nil, or hold different types
		return a.Equal(b)
	}
	switch a.Kind() {
	case reflect.Float32, reflect.Float64:
		return cmp.Compare(a.Float(), b.Float()) == 0
	case reflect.Complex64, reflect.Complex128:
		x, y := a.Complex(), b.Complex()
		return cmp.Compare(real(x), real(y)) == 0 && cmp.Compare(imag(x), imag(y)) == 0
	case reflect.Interface:
		return sameParts(a.Elem(), b.Elem())
	case reflect.Struct:
		return allSame(a.NumField(), a.Field, b.Field)
	case reflect.Array:
		return allSame(a.Len(), a.Index, b.Index)
	case reflect.Slice, reflect.Map, reflect.Func: // in an interface after the NaN, where == has not come to panic
		return true
	}
	return a.Equal(b)
}

func allSame(parts int, a, b func(int) reflect.Value) bool {
	for i := range parts {
		if !sameParts(a(i), b(i)) {
			return false
		}
	}
	return true
}
