package roundtrip

import (
	"fmt"
	"reflect"
	"runtime"
)

// explainPanic, when deferred, turns a panic into an error if the type of v has a struct that embeds
// a pointer to a type with its own encoding. The struct inherits those methods, and the codec calls
// them on the nil pointer. Such a struct may also have working methods of its own, and reflection
// cannot tell which, so it is not refused beforehand.
func explainPanic(v any, err *error) {
	r := recover()
	if r == nil {
		return
	}
	if cause, ok := r.(runtime.Error); ok {
		if outer, field := embeddedEncoder(reflect.TypeOf(v), map[reflect.Type]bool{}); outer != nil {
			*err = fmt.Errorf("%v inherits its encoding from the embedded %v: name that field: %w", outer, field, cause)
			return
		}
	}
	panic(r)
}

// embeddedEncoder finds a struct within t, and the pointer with its own encoding that it embeds.
func embeddedEncoder(t reflect.Type, seen map[reflect.Type]bool) (outer, field reflect.Type) {
	if seen[t] {
		return nil, nil
	}
	seen[t] = true
	var parts []reflect.Type
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		parts = append(parts, t.Elem())
	case reflect.Map:
		parts = append(parts, t.Key(), t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Anonymous && f.Type.Kind() == reflect.Pointer && Encoders(t) != 0 && Encoders(f.Type.Elem()) != 0 {
				return t, f.Type
			}
			parts = append(parts, f.Type)
		}
	}
	for _, part := range parts {
		if outer, field = embeddedEncoder(part, seen); outer != nil {
			break
		}
	}
	return outer, field
}
