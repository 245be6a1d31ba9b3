package promsink

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"time"
	"unicode"
)

const (
	kindsMax  = 64
	kindLabel = "kind"
	other     = "other" // all kinds beyond kindsMax
)

// shape is what is read of one type of event.
type shape struct {
	word  string // the type's name, the kind of events that do not say theirs
	kind  []int  // the field Kind, if there is one
	times []field
}

// field is one that becomes a metric.
type field struct {
	name, help string
	label      string // of a map's keys
	index      []int
	of         reflect.Type
	untagged   bool // help is the default
}

func shapeOf(t reflect.Type) shape {
	name, _, _ := strings.Cut(t.Name(), "[") // a generic type's arguments
	s := shape{word: snake(name)}
	if t.Kind() != reflect.Struct {
		return s
	}
	if f, ok := t.FieldByName("Kind"); ok && f.IsExported() {
		s.kind = f.Index
	}
	for _, f := range fieldsOf(t, nil) {
		if f.of == reflect.TypeFor[time.Duration]() {
			s.times = append(s.times, f)
		}
	}
	return s
}

// kindOf is an event's kind.
func (s shape) kindOf(e any) string {
	if k, ok := e.(interface{ Kind() string }); ok {
		return k.Kind()
	}
	if s.kind != nil {
		if k, err := reflect.ValueOf(e).FieldByIndexErr(s.kind); err == nil { // else it is in an embedded struct that is not there
			return fmt.Sprint(k)
		}
	}
	return s.word
}

// fieldsOf are the exported fields of a struct and of those within it.
func fieldsOf(t reflect.Type, at []int) (fs []field) {
	for i := range t.NumField() {
		f := t.Field(i)
		index := append(at[:len(at):len(at)], i)
		name, label, _ := strings.Cut(f.Tag.Get("metric"), ",")
		switch {
		case name == "-" || !f.IsExported() && !f.Anonymous:
			continue
		case f.Type.Kind() == reflect.Struct:
			fs = append(fs, fieldsOf(f.Type, index)...)
			continue
		case !f.IsExported():
			continue
		case name == "":
			name = snake(f.Name)
		}
		if label == "" {
			label = kindLabel
		}
		help := f.Tag.Get("help")
		fs = append(fs, field{name, cmp.Or(help, "Field "+f.Name+" of "+t.String()+"."), label, index, f.Type, help == ""})
	}
	return fs
}

// isDuration reports whether the field is a time.Duration or a map of them.
func (f field) isDuration() bool {
	duration := reflect.TypeFor[time.Duration]()
	return f.of == duration || f.of.Kind() == reflect.Map && f.of.Elem() == duration
}

func (f field) in(e any) reflect.Value { return reflect.ValueOf(e).FieldByIndex(f.index) }

// isNumber reports whether number has a value for the type.
func isNumber(t reflect.Type) bool {
	k := t.Kind()
	return k >= reflect.Bool && k <= reflect.Float64
}

// number is a value as Prometheus has it: a time in seconds, true as 1.
func number(v reflect.Value) float64 {
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		return time.Duration(v.Int()).Seconds()
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	case v.CanFloat():
		return v.Float()
	case v.Bool():
		return 1
	}
	return 0
}

// text is a label's value: Prometheus refuses what is not UTF-8.
func text(label string) string { return strings.ToValidUTF8(label, "?") }

// snake turns BlockNo into block_no and HTTPServer into http_server.
func snake(name string) string {
	rs := []rune(name)
	var b strings.Builder
	for i, r := range rs {
		if i > 0 && unicode.IsUpper(r) && (unicode.IsLower(rs[i-1]) || i+1 < len(rs) && unicode.IsLower(rs[i+1])) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}
