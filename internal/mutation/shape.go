package mutation

import (
	"reflect"
	"strings"
	"sync"
	"time"
)

// shape is what a walk needs to know of a type.
type shape struct {
	synchronized bool
	refers       bool  // a value can lead to other memory that is watched
	fields       []int // the fields of a struct that refer
}

// shapes caches a *shape for each reflect.Type.
var shapes sync.Map

func shapeOf(t reflect.Type) *shape {
	if s, ok := shapes.Load(t); ok {
		return s.(*shape)
	}
	s := new(shape)
	switch t.Kind() {
	case reflect.Pointer:
		s.refers = !IsHandle(t.Elem())
	case reflect.Slice, reflect.Map, reflect.Interface:
		s.refers = true
	case reflect.Array:
		s.refers = shapeOf(t.Elem()).refers
	case reflect.Struct:
		for i := range t.NumField() {
			if shapeOf(t.Field(i).Type).refers {
				s.fields = append(s.fields, i)
			}
		}
		s.refers = len(s.fields) > 0 && !IsHandle(t)
	}
	s.synchronized = IsSynchronized(t)
	shapes.Store(t, s)
	return s
}

// IsHandle reports whether a t may change by rules of its own: it holds or points to a Var, a lock
// or an atomic.
func IsHandle(t reflect.Type) bool {
	if t.Kind() == reflect.Struct {
		for i := range t.NumField() {
			f := t.Field(i).Type
			if f == reflect.TypeFor[sync.Locker]() || isThin(f) || f.Kind() == reflect.Pointer && isPrimitive(f.Elem()) {
				return true
			}
		}
	}
	return IsSynchronized(t)
}

// IsSynchronized reports whether the memory of a t itself may change while others look at it.
func IsSynchronized(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return IsSynchronized(t.Elem())
	case reflect.Struct:
		if isPrimitive(t) {
			return true
		}
		for i := range t.NumField() {
			if IsSynchronized(t.Field(i).Type) {
				return true
			}
		}
		return t == reflect.TypeFor[time.Location]() // filled at first use
	}
	return false
}

func isPrimitive(t reflect.Type) bool {
	switch t.PkgPath() {
	case "sync", "internal/sync", "sync/atomic", "runtime", "reflect":
		return true
	}
	return strings.HasSuffix(t.PkgPath(), "/stm") && strings.HasPrefix(t.Name(), "Var[")
}

// isThin reports whether t is an interface that stands for a pointer to a Var or a sync.Map.
func isThin(t reflect.Type) bool { return strings.HasSuffix(t.PkgPath(), "/synod/internal/thin") }
