package show

import (
	"fmt"
	"reflect"
	"time"
)

// Plain reports whether v is nil or holds only numbers, strings and times. A user's function that gets a copy of
// such a value cannot lock it, change it, start a transaction on it or follow a cycle in it.
func Plain(v any) bool { return v == nil || plain(reflect.TypeOf(v)) }

func plain(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Map, reflect.Slice, reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return false
	case reflect.Array:
		return plain(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if !plain(f.Type) || synchronizes(f.Type) {
				return t == reflect.TypeFor[time.Time]()
			}
		}
	}
	return true
}

// ownText returns what the String or Error method of plain data says, unless it panics.
func ownText(v reflect.Value) (text string, ok bool) {
	if v.Type().NumMethod() == 0 || !plain(v.Type()) {
		return "", false
	}
	defer func() { _ = recover() }() // the value is then shown by its fields
	switch x := v.Interface().(type) {
	case time.Time:
		return x.UTC().Format(time.RFC3339Nano), true // the machine's zone must not show
	case error:
		return Line(x.Error()), true
	case fmt.Stringer:
		return Line(x.String()), true
	}
	return "", false
}

// shared reports whether other tasks may write a value of t while it is read, which the race detector would report.
func shared(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		if synchronizes(f.Type) {
			return true
		}
	}
	return synchronizes(t)
}

func synchronizes(t reflect.Type) bool {
	switch t.PkgPath() {
	case "sync", "sync/atomic", "context", "github.com/synodkit/synod/stm", "github.com/synodkit/synod/internal/seam":
		return true
	}
	return false
}
