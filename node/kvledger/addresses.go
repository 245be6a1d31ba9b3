package kvledger

import (
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/testnet/spec"
)

// replaceAddresses implements spec.Action.ReplaceAddresses.
func (a action) replaceAddresses(args spec.Args, replace spec.AddressReplacer) (spec.Args, error) {
	args = maps.Clone(args)
	for field, value := range flagsOf(reflect.New(a.args).Elem()) {
		text, given := args[field.Name]
		if !given || field.Kind != spec.Text {
			continue
		}
		text, err := replaceAddresses(text, value.Type(), replace)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", field.Name, err)
		}
		args[field.Name] = text
	}
	return args, nil
}

// replaceAddresses implements spec.Ledger.ReplaceQueryAddresses. It leaves all other mistakes to parse.
func (q queries) replaceAddresses(query string, replace spec.AddressReplacer) (string, error) {
	end := strings.IndexAny(query, "/:")
	if end < 0 || strings.HasSuffix(query[:end], "@") {
		return query, nil
	}
	name, _, _ := strings.Cut(query[:end], "@")
	table, known := q[name]
	if !known {
		return query, nil
	}
	key, err := replaceAddresses(query[end+1:], table.key, replace)
	if err != nil {
		return "", fmt.Errorf("the key of table %s: %w", name, err)
	}
	return query[:end+1] + key, nil
}

// replaceAddresses replaces each part of a text that parseText reads as a sign.PublicKey. It goes by the
// type, so a string that only looks like an address stays as it is.
func replaceAddresses(text string, t reflect.Type, replace spec.AddressReplacer) (string, error) {
	if t == reflect.TypeFor[sign.PublicKey]() {
		return replace(text)
	}
	if !json.Valid([]byte(text)) {
		if isOptional(t) {
			return replaceAddresses(text, t.Elem(), replace)
		}
		return text, nil
	}
	r := &addressRewriter{text: text, decoder: json.NewDecoder(strings.NewReader(text)), replace: replace}
	r.decoder.UseNumber()
	if err := r.value(t); err != nil {
		return "", err
	}
	return r.out.String() + text[r.copied:], nil
}

// addressRewriter walks valid JSON beside its Go type.
type addressRewriter struct {
	text    string
	decoder *json.Decoder
	replace spec.AddressReplacer

	out    strings.Builder
	copied int // so much of text is in out
}

// opaque stands for the type of a value that can hold no address.
type opaque int

func (r *addressRewriter) value(t reflect.Type) error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	token, err := r.token(t)
	if _, nested := token.(json.Delim); err != nil || !nested {
		return err
	}
	switch reflect.New(t).Interface().(type) {
	case json.Unmarshaler, encoding.TextUnmarshaler:
		t = reflect.TypeFor[opaque]()
	}
	for err == nil && r.decoder.More() {
		switch {
		case token == json.Delim('{'):
			err = r.member(t)
		case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
			err = r.value(t.Elem())
		default:
			err = r.value(reflect.TypeFor[opaque]())
		}
	}
	if err == nil {
		_, err = r.decoder.Token()
	}
	return err
}

// member reads one name and its value, in an object of type t.
func (r *addressRewriter) member(t reflect.Type) error {
	if t.Kind() == reflect.Map {
		if _, err := r.token(t.Key()); err != nil {
			return err
		}
		return r.value(t.Elem())
	}
	token, err := r.decoder.Token()
	if err != nil {
		return err
	}
	name, _ := token.(string)
	return r.value(jsonFieldType(t, name))
}

// token returns the next token, and replaces it if it is an address.
func (r *addressRewriter) token(t reflect.Type) (json.Token, error) {
	before := int(r.decoder.InputOffset())
	token, err := r.decoder.Token()
	address, isText := token.(string)
	if !isText || t != reflect.TypeFor[sign.PublicKey]() {
		return token, err
	}
	if address, err = r.replace(address); err != nil {
		return nil, err
	}
	quoted, err := json.Marshal(address)
	start := before + strings.IndexByte(r.text[before:], '"')
	r.out.WriteString(r.text[r.copied:start])
	r.out.Write(quoted)
	r.copied = int(r.decoder.InputOffset())
	return token, err
}

// jsonFieldType returns the type of the field into which package json reads a member. An exact name
// comes before one in another case.
func jsonFieldType(t reflect.Type, member string) reflect.Type {
	found := reflect.TypeFor[opaque]()
	if t.Kind() != reflect.Struct {
		return found
	}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" && f.IsExported() {
			name = f.Name
		}
		if name == member {
			return f.Type
		}
		if found == reflect.TypeFor[opaque]() && strings.EqualFold(name, member) {
			found = f.Type
		}
	}
	return found
}
