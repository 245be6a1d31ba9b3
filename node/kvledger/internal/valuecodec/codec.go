package valuecodec

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/synodkit/synod/internal/roundtrip"
)

// Marshal returns the encoding of what v points to, or an error if it would not be read back.
func Marshal(v any) ([]byte, error) {
	b, err := roundtrip.Tagged.Marshal(v)
	if err != nil {
		return nil, err
	}
	written := reflect.ValueOf(v).Elem()
	read := reflect.New(written.Type())
	if err := Unmarshal(b, read.Interface()); err != nil {
		return nil, fmt.Errorf("%v could not be decoded again: %w", written.Type(), err)
	}
	if err := checkPointers(written, read.Elem()); err != nil {
		return nil, fmt.Errorf("%v: %w", written.Type(), err)
	}
	return roundtrip.Tagged.Marshal(read.Interface()) // b includes the zone of an embedded time.Time
}

// Unmarshal decodes b into what v points to.
func Unmarshal(b []byte, v any) error {
	if err := roundtrip.Tagged.Unmarshal(b, v); err != nil {
		return err
	}
	return roundtrip.MoveToUTC(reflect.ValueOf(v).Elem())
}

// checkPointers returns an error if a pointer is nil in only one of two values.
func checkPointers(written, read reflect.Value) error {
	if !read.IsValid() || isFlat(read.Type()) || roundtrip.Encoders(read.Type()) != 0 {
		return nil
	}
	switch read.Kind() {
	case reflect.Pointer:
		if written.IsNil() != read.IsNil() {
			return errors.New("the encoding cannot tell a nil pointer from one to this empty value; store the value itself")
		}
		return checkPointers(written.Elem(), read.Elem())
	case reflect.Slice, reflect.Array:
		for i := range read.Len() {
			if err := checkPointers(written.Index(i), read.Index(i)); err != nil {
				return err
			}
		}
	case reflect.Map:
		return checkMapPointers(written, read)
	case reflect.Struct:
		for _, f := range roundtrip.StoredFields(read.Type()) {
			if err := checkPointers(written.FieldByIndex(f.Index), read.FieldByIndex(f.Index)); err != nil {
				return fmt.Errorf("field %s: %w", f.Name, err)
			}
		}
	}
	return nil
}

func checkMapPointers(written, read reflect.Value) error {
	for key, value := range written.Seq2() {
		if err := checkPointers(value, read.MapIndex(key)); err != nil {
			return err
		}
	}
	return nil
}

// isFlat reports whether a type is a number, a boolean, a string or a list of those.
func isFlat(t reflect.Type) bool {
	if t.Kind() == reflect.Slice || t.Kind() == reflect.Array {
		t = t.Elem()
	}
	return t.Kind() <= reflect.Float64 || t.Kind() == reflect.String
}
