package logsink

import (
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"unicode"
	"unicode/utf8"
)

// renderer knows the shape of one type of event.
type renderer struct {
	words  string // the type's name
	fields []field
}

// field is one exported field that is written.
type field struct {
	name      string
	index     []int
	isError   bool
	omitEmpty bool
}

func newRenderer[E any]() *renderer {
	t := reflect.TypeFor[E]()
	if t.Kind() == reflect.Pointer && tagged(t.Elem()) {
		t = t.Elem()
	}
	name, _, _ := strings.Cut(t.Name(), "[") // a generic type's arguments
	r := &renderer{words: words(name)}
	if t.Kind() == reflect.Struct {
		r.fields = fieldsOf(t, nil)
	} else {
		r.fields = []field{{name: "event"}}
	}
	return r
}

// tagged reports whether t is a struct with a log tag, on its own fields or those of structs in it.
func tagged(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		if f.Tag.Get("log") != "" || tagged(f.Type) {
			return true
		}
	}
	return false
}

// isNil reports whether v is nil, or an interface that holds nil.
func isNil(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Invalid:
		return true
	case reflect.Interface:
		return isNil(v.Elem())
	case reflect.Pointer, reflect.Map, reflect.Slice, reflect.Func, reflect.Chan:
		return v.IsNil()
	}
	return false
}

func fieldsOf(t reflect.Type, at []int) (fs []field) {
	for i := range t.NumField() {
		f := t.Field(i)
		index := append(at[:len(at):len(at)], i)
		name, options, _ := strings.Cut(f.Tag.Get("log"), ",")
		switch {
		case name == "-":
			continue
		case f.Anonymous && f.Type.Kind() == reflect.Struct && name == "":
			fs = append(fs, fieldsOf(f.Type, index)...)
			continue
		case !f.IsExported():
			continue
		case name == "":
			name = lowered(f.Name)
		}
		fs = append(fs, field{name, index, f.Type == reflect.TypeFor[error](), options == "omitempty"})
	}
	return fs
}

// levelFunc returns the function that gives an event's level. If it can, it calls E's Level method
// directly, so that an event that is not logged is not copied to the heap.
func levelFunc[E any](r *renderer) func(E) slog.Level {
	if m, ok := reflect.TypeFor[E]().MethodByName("Level"); ok && m.Func.IsValid() {
		if level, ok := m.Func.Interface().(func(E) slog.Level); ok {
			return level
		}
	}
	return func(e E) slog.Level { return r.level(any(e)) }
}

func (r *renderer) level(e any) slog.Level {
	if l, ok := e.(interface{ Level() slog.Level }); ok {
		return l.Level()
	}
	for _, f := range r.fields {
		if f.isError && !isNil(f.of(e)) {
			return slog.LevelError
		}
	}
	return slog.LevelInfo
}

func (r *renderer) message(e any) string {
	switch m := e.(type) {
	case interface{ Message() string }:
		return m.Message()
	case fmt.Stringer:
		return m.String()
	}
	return r.words
}

func (r *renderer) attrs(e any, to *slog.Record) {
	if v, ok := e.(slog.LogValuer); ok {
		v := slog.AnyValue(v).Resolve()
		if v.Kind() == slog.KindGroup {
			to.AddAttrs(v.Group()...)
		} else {
			to.AddAttrs(slog.Attr{Key: "event", Value: v})
		}
		return
	}
	for _, f := range r.fields {
		if v := f.of(e); !f.omitEmpty || v.IsValid() && !v.IsZero() {
			to.AddAttrs(slog.Attr{Key: f.name, Value: value(v)})
		}
	}
}

func (f field) of(e any) reflect.Value {
	v := reflect.ValueOf(e)
	if len(f.index) == 0 {
		return v
	}
	if v = reflect.Indirect(v); !v.IsValid() {
		return v
	}
	return v.FieldByIndex(f.index)
}

// nestingMax bounds the groups within groups, since pointers may form a cycle.
const nestingMax = 8

// value writes errors and Stringers as text, unless they are nil, and a struct with log tags as a
// group. It leaves the rest to slog.
func value(v reflect.Value) slog.Value { return nestedValue(v, nestingMax) }

func nestedValue(v reflect.Value, nesting int) slog.Value {
	if isNil(v) {
		return slog.AnyValue(nil)
	}
	switch x := v.Interface().(type) {
	case slog.LogValuer:
		return slog.AnyValue(x)
	case error:
		return slog.StringValue(x.Error())
	default:
		s := slog.AnyValue(x)
		if text, ok := x.(fmt.Stringer); ok && s.Kind() != slog.KindDuration && s.Kind() != slog.KindTime {
			return slog.StringValue(text.String())
		}
		if inner := reflect.Indirect(reflect.ValueOf(x)); tagged(inner.Type()) {
			return group(inner, nesting-1)
		}
		return s
	}
}

func group(v reflect.Value, nesting int) slog.Value {
	var attrs []slog.Attr
	for _, f := range fieldsOf(v.Type(), nil) {
		if x := v.FieldByIndex(f.index); nesting > 0 && (!f.omitEmpty || !x.IsZero()) {
			attrs = append(attrs, slog.Attr{Key: f.name, Value: nestedValue(x, nesting)})
		}
	}
	return slog.GroupValue(attrs...)
}

// words turns BlockAdded into "block added" and HTTPServer into "http server".
func words(name string) string {
	rs := []rune(name)
	var b strings.Builder
	for i, r := range rs {
		starts := i > 0 && unicode.IsUpper(r) && (!unicode.IsUpper(rs[i-1]) || i+1 < len(rs) && unicode.IsLower(rs[i+1]))
		if starts {
			b.WriteByte(' ')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	if b.Len() == 0 {
		return "event"
	}
	return b.String()
}

// lowered lowers the first letter, or all of an initialism: Slot is slot, BlockNo is blockNo, ID is id.
func lowered(name string) string {
	if strings.ToUpper(name) == name {
		return strings.ToLower(name)
	}
	r, n := utf8.DecodeRuneInString(name)
	return string(unicode.ToLower(r)) + name[n:]
}
