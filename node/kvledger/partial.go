package kvledger

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// jsonField is a part of a Go value, with the JSON that a query gives for it. The decoder takes a missing
// part for zero, and does not tell.
type jsonField struct {
	name string
	typ  reflect.Type
	text json.RawMessage
}

func (f jsonField) given() bool { return f.text != nil && strings.TrimSpace(string(f.text)) != "null" }

// missing returns the name of the first part of f that the JSON lacks, or the empty text.
func (f jsonField) missing() string {
	hasContent := f.typ.Size() > 0
	if hasContent && !f.given() {
		return f.name
	}
	for _, inner := range fieldsIn(f.text, f.typ) {
		if name := inner.missing(); name != "" {
			return f.name + "." + name
		}
	}
	return ""
}

// fieldsIn returns the fields of a struct or the elements of an array, given a text that parseInput has
// accepted. It returns none for any other type, and for one that decodes itself.
func fieldsIn(text []byte, t reflect.Type) (all []jsonField) {
	switch reflect.New(t).Interface().(type) {
	case encoding.TextUnmarshaler, json.Unmarshaler:
		return nil
	}
	switch t.Kind() {
	case reflect.Array:
		var items []json.RawMessage
		_ = json.Unmarshal(text, &items) // null has none
		items = append(items, make([]json.RawMessage, t.Len())...)
		for i := range t.Len() {
			all = append(all, jsonField{strconv.Itoa(i), t.Elem(), items[i]})
		}
	case reflect.Struct:
		var members map[string]json.RawMessage
		_ = json.Unmarshal(text, &members) // null has none
		for f := range t.Fields() {
			all = append(all, memberFor(f, text, members))
		}
	}
	return all
}

// memberFor finds a field in an object as encoding/json does.
func memberFor(f reflect.StructField, object []byte, members map[string]json.RawMessage) jsonField {
	tagged, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	field := jsonField{name: cmp.Or(tagged, f.Name), typ: f.Type}
	if f.Anonymous && tagged == "" && f.Type.Kind() == reflect.Struct {
		if slices.ContainsFunc(fieldsIn(object, f.Type), jsonField.given) { // its fields stand among the others
			field.text = object
		}
		return field
	}
	field.text = members[field.name]
	for name, text := range members {
		if field.text == nil && strings.EqualFold(name, field.name) {
			field.text = text
		}
	}
	return field
}

// partialKey says how much of a key its text gives.
type partialKey struct {
	fields  int    // the leading fields that are complete
	missing string // the first part that is not given; empty for a whole key
	gap     bool   // a part after the leading fields is given
}

// inspectKey examines a text that parseInput has accepted for a key.
func inspectKey(text string, t reflect.Type) (p partialKey, _ error) {
	if _, own := reflect.New(t).Interface().(textual); own || t.Kind() == reflect.String || isBytes(t) {
		return p, nil // these are no JSON
	}
	if !(jsonField{text: []byte(text)}).given() {
		return p, fmt.Errorf("it is null, want a %v", t)
	}
	all := fieldsIn([]byte(text), t)
	p.fields = slices.IndexFunc(all, func(f jsonField) bool { return f.missing() != "" })
	if p.fields < 0 {
		return partialKey{}, nil
	}
	p.missing = all[p.fields].missing()
	p.gap = slices.ContainsFunc(all[p.fields:], jsonField.given)
	return p, nil
}
