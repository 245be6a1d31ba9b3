package show

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

const (
	depthMax   = 8
	entriesMax = 16 // of a map
	mapDepth   = 3  // a map uses up more depth, since all of its entries are visited to sort them
)

// Value returns v with the names of its fields. Only plain data appears as its String or Error method writes it.
func Value(v any) string { return Line(value(reflect.ValueOf(v), depthMax)) }

// Contents is the text for a message that carries a value in its encoded form. Only this module can
// name the type, so [Message] calls no method of a user's.
type Contents string

// Message returns the contents of a session's message, or "" if it has no fields. If its only field is
// private, as in package request, the message only wraps that value, and the result is that value alone.
func Message(m any) (text string, wrapped bool) {
	if encoded, ok := m.(interface{ Contents() Contents }); ok {
		return Line(string(encoded.Contents())), true
	}
	v := reflect.Indirect(reflect.ValueOf(m))
	if v.Kind() != reflect.Struct {
		return Value(m), false
	}
	fields := fieldsOf(v.Type())
	switch {
	case len(fields) == 0:
		return "", false
	case len(fields) == 1 && !fields[0].IsExported():
		return Line(value(field(addressable(v), fields[0]), depthMax)), true
	}
	return Value(m), false
}

func value(v reflect.Value, depth int) string {
	switch {
	case !v.IsValid():
		return "nil"
	case depth <= 0:
		return cut
	case shared(v.Type()):
		return v.Type().String()
	}
	if text, ok := ownText(v); ok {
		return text
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return value(v.Elem(), depth-1)
	case reflect.Struct:
		return structure(addressable(v), depth)
	case reflect.Slice, reflect.Array:
		if v.Type().Elem() == reflect.TypeFor[byte]() {
			return Bytes(addressable(v).Bytes())
		}
		return "[" + join(v.Len(), func(i int) string { return value(v.Index(i), depth-1) }) + "]"
	case reflect.Map:
		return entries(v, depth)
	}
	return scalar(v)
}

// scalar avoids giving v to fmt, which would call its Format method.
func scalar(v reflect.Value) string {
	switch {
	case v.Kind() == reflect.String:
		return strconv.Quote(v.String()[:min(v.Len(), LineMax)])
	case v.Kind() == reflect.Bool:
		return strconv.FormatBool(v.Bool())
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.CanUint() && v.Kind() != reflect.Uintptr:
		return strconv.FormatUint(v.Uint(), 10)
	case v.CanFloat():
		return strconv.FormatFloat(v.Float(), 'g', -1, v.Type().Bits())
	case v.CanComplex():
		return fmt.Sprint(v.Complex())
	}
	return v.Type().String() // its value is an address, which differs between two runs of one seed
}

func structure(v reflect.Value, depth int) string {
	fields := fieldsOf(v.Type())
	return "{" + join(len(fields), func(i int) string {
		return fields[i].Name + ":" + value(field(v, fields[i]), depth-1)
	}) + "}"
}

// fieldsOf leaves out the fields that can hold nothing, such as the marker of an encoding.
func fieldsOf(t reflect.Type) []reflect.StructField {
	return slices.DeleteFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool {
		return f.Name == "_" || f.Type.Size() == 0
	})
}

// field returns a field of an addressable struct as if it were exported, so that a private enumeration shows its name.
func field(v reflect.Value, f reflect.StructField) reflect.Value {
	return reflect.NewAt(f.Type, v.FieldByIndex(f.Index).Addr().UnsafePointer()).Elem()
}

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}

// join stops once a line is full.
func join(n int, item func(i int) string) string {
	var items []string
	for i, size := 0, 0; i < n && size <= LineMax; i++ {
		items = append(items, item(i))
		size += len(items[i]) + 1
	}
	return strings.Join(items, " ")
}

func entries(v reflect.Value, depth int) string {
	if v.Len() > entriesMax {
		return fmt.Sprintf("map[%d entries]", v.Len())
	}
	var all []string
	for key, elem := range v.Seq2() {
		all = append(all, value(key, depth-mapDepth)+":"+value(elem, depth-mapDepth))
	}
	slices.Sort(all)
	return "map[" + join(len(all), func(i int) string { return all[i] }) + "]"
}
