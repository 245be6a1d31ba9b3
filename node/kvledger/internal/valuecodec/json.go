package valuecodec

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"strings"
)

// JSON returns the JSON of what v points to. Package json alone shows a big.Int within a map as {},
// because it cannot take that value's address. So the parts of a text with {} are encoded one by one.
func JSON(v any) ([]byte, error) { return jsonOf(reflect.ValueOf(v).Elem()) }

// jsonOf needs an addressable value.
func jsonOf(v reflect.Value) (json.RawMessage, error) {
	text, err := json.Marshal(v.Addr().Interface())
	if err != nil || !bytes.Contains(text, []byte("{}")) {
		return text, err
	}
	switch v.Addr().Interface().(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return text, nil
	}
	switch v.Kind() {
	case reflect.Pointer:
		return jsonOf(v.Elem())
	case reflect.Slice, reflect.Array:
		return jsonOfList(v)
	case reflect.Map:
		return jsonOfMap(v)
	case reflect.Struct:
		return correctFields(v, text)
	}
	return text, nil
}

func jsonOfList(v reflect.Value) (json.RawMessage, error) {
	items := make([]json.RawMessage, v.Len())
	for i := range items {
		var err error
		if items[i], err = jsonOf(v.Index(i)); err != nil {
			return nil, err
		}
	}
	return json.Marshal(items)
}

func jsonOfMap(v reflect.Value) (json.RawMessage, error) {
	entries := reflect.MakeMap(reflect.MapOf(v.Type().Key(), reflect.TypeFor[json.RawMessage]()))
	addressable := reflect.New(v.Type().Elem()).Elem()
	for key, value := range v.Seq2() {
		addressable.Set(value)
		text, err := jsonOf(addressable)
		if err != nil {
			return nil, err
		}
		entries.SetMapIndex(key, reflect.ValueOf(text))
	}
	return json.Marshal(entries.Interface())
}

// correctFields replaces members of a struct's text, so that package json still decides which are shown.
func correctFields(v reflect.Value, text json.RawMessage) (json.RawMessage, error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, err
	}
	changed := false
	for _, f := range reflect.VisibleFields(v.Type()) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		name = cmp.Or(name, f.Name)
		field, err := v.FieldByIndexErr(f.Index)
		if err != nil || !f.IsExported() {
			continue
		}
		plain, err := json.Marshal(field.Addr().Interface())
		if err != nil || !bytes.Equal(plain, members[name]) { // it is not shown, or in another form
			continue
		}
		if members[name], err = jsonOf(field); err != nil {
			return nil, err
		}
		changed = changed || !bytes.Equal(plain, members[name])
	}
	if !changed { // keep the order of the fields
		return text, nil
	}
	return json.Marshal(members)
}
