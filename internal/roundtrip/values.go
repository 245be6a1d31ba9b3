package roundtrip

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"
)

// valueDepthMax ends the walk of a cyclic value. It is far above the nesting that chain.Unmarshal accepts.
const valueDepthMax = 256

// CheckValue returns an error if a part of v would be encoded but refused or changed by decoding.
// It does not read byte strings, so it costs much less than a trial decoding.
func CheckValue(v reflect.Value, encode func(any) ([]byte, error)) error {
	return valueChecker{encode}.checkValue(v, 0)
}

type valueChecker struct{ encode func(any) ([]byte, error) }

func (c valueChecker) checkValue(v reflect.Value, depth int) error {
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
	case Encoders(t) != 0:
		return c.checkPromoted(v)
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return fmt.Errorf("string %.32q is not UTF-8: use []byte", v.String())
		}
	case reflect.Pointer, reflect.Interface:
		return c.checkReference(v, depth)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isScalar(v.Type().Elem()); i++ {
			if err := c.checkValue(v.Index(i), depth+1); err != nil {
				return err
			}
		}
	case reflect.Map:
		return c.checkMap(v, depth)
	case reflect.Struct:
		return c.checkStruct(v, depth, false)
	}
	return nil
}

func isScalar(t reflect.Type) bool { return t.Kind() >= reflect.Bool && t.Kind() <= reflect.Float64 }

// checkPromoted refuses a struct that inherits the encoder of an embedded field, which leaves out
// the other fields. Reflection cannot tell an inherited method, so the encodings are compared.
func (c valueChecker) checkPromoted(v reflect.Value) error {
	if v.Kind() != reflect.Struct || !v.CanInterface() {
		return nil
	}
	var embedded reflect.Value
	var other string
	for i := range v.NumField() {
		f, value := FieldOf(v.Type(), i), v.Field(i)
		switch inner := reflect.Indirect(value); {
		case !f.IsExported() || f.Role == Excluded:
		case f.Anonymous && inner.IsValid() && !embedded.IsValid() && Encoders(inner.Type()) != 0:
			embedded = inner
		case !value.IsZero():
			other = f.Name
		}
	}
	if !embedded.IsValid() || other == "" {
		return nil
	}
	whole, err := c.encode(v.Interface())
	if err != nil {
		return err
	}
	part, _ := c.encode(embedded.Interface())
	if at, ok := embedded.Interface().(time.Time); ok { // only an embedded time uses MarshalBinary
		part, _ = c.encode(struct{ time.Time }{at})
	}
	if bytes.Equal(whole, part) {
		return fmt.Errorf("%v is encoded as its embedded %v, so %s would be lost: name the embedded field",
			v.Type(), embedded.Type(), other)
	}
	return nil
}

func (c valueChecker) checkReference(v reflect.Value, depth int) error {
	switch {
	case v.IsNil():
		return nil
	case v.Kind() == reflect.Interface && v.NumMethod() > 0:
		return fmt.Errorf("a %v cannot be decoded into the interface %v", v.Elem().Type(), v.Type())
	case v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Pointer && v.Elem().IsNil():
		return fmt.Errorf("a %v that points to nil would be decoded as nil", v.Type())
	}
	return c.checkValue(v.Elem(), depth+1)
}

// checkMap also refuses different keys with one encoding, such as two pointers to equal values.
func (c valueChecker) checkMap(v reflect.Value, depth int) error {
	kind := v.Type().Key().Kind()
	distinct := kind == reflect.String || kind <= reflect.Uint64
	seen := map[string]bool{}
	for key, value := range v.Seq2() {
		for _, part := range []reflect.Value{key, value} {
			if err := c.checkValue(part, depth+1); err != nil {
				return err
			}
		}
		if distinct || !key.CanInterface() {
			continue
		}
		raw, err := c.encode(key.Interface())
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
func (c valueChecker) checkStruct(v reflect.Value, depth int, mayDrop bool) error {
	encoded, dropped := false, false
	keys := make([]string, 0, 16)
	for i := range v.NumField() {
		f, value := FieldOf(v.Type(), i), v.Field(i)
		var err error
		switch inner := reflect.Indirect(value); {
		case f.Role == Excluded:
		case f.Role == Flattened && inner.IsValid() && depth < valueDepthMax:
			// An embedded mutex holds no data, but an embedded big.Int does.
			encoded, err = true, c.checkStruct(inner, depth+1, Encoders(inner.Type()) == 0)
		case f.IsExported(), f.Role != Unexported && inner.IsValid():
			if slices.Contains(keys, f.Key) {
				return fmt.Errorf("two fields of %v have the key %q", v.Type(), f.Key)
			}
			keys = append(keys, f.Key)
			encoded, err = true, c.checkValue(value, depth+1)
		default:
			dropped = dropped || !value.IsZero()
		}
		if err != nil {
			return err
		}
	}
	if dropped && !encoded && !mayDrop {
		return fmt.Errorf("%v has only unexported fields, so its value would be lost", v.Type())
	}
	return nil
}
