package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Lines maps the fields of an object, and list items such as "peers[1]", to their line numbers.
type Lines map[string]int

// DecodeJSON decodes a file that holds one object into a struct, and refuses unknown fields. An
// error names the line and the field.
func DecodeJSON[T any](raw []byte, into *T) (Lines, error) {
	text, err := Decode(raw)
	if err != nil {
		return nil, err
	}
	return ParseJSON(text, into)
}

// ParseJSON is DecodeJSON for a text that [Decode] has returned.
func ParseJSON[T any](text []byte, into *T) (Lines, error) {
	d := json.NewDecoder(bytes.NewReader(text))
	if first, _ := d.Token(); first != json.Delim('{') {
		return nil, fmt.Errorf("line %d: want a JSON object, which begins with {", lineAt(text, d.InputOffset()))
	}
	lines, field := Lines{}, ""
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return nil, syntaxError(text, field)
		}
		field, _ = key.(string)
		lines[field] = lineAt(text, d.InputOffset())
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return nil, syntaxError(text, field)
		}
		if err := decodeField(field, value, into); err != nil {
			return nil, fmt.Errorf("line %d: %w", lines[field], err)
		}
		lines.addItems(field, value, lineAt(text, d.InputOffset()-int64(len(value))))
	}
	if _, err := d.Token(); err != nil {
		return nil, syntaxError(text, field)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("line %d: something follows the closing }", lineAt(text, d.InputOffset()))
	}
	return lines, nil
}

// decodeField decodes one field alone, because most errors of encoding/json carry no position.
func decodeField[T any](field string, value json.RawMessage, into *T) error {
	object, err := json.Marshal(map[string]json.RawMessage{field: value})
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(object))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return Explain(fmt.Errorf("%.80q: %w", field, err))
	}
	return nil
}

func (l Lines) addItems(field string, value []byte, first int) {
	d := json.NewDecoder(bytes.NewReader(value))
	if token, _ := d.Token(); token != json.Delim('[') {
		return
	}
	line, from := first, int64(0)
	for i := 0; d.More() && d.Decode(new(json.RawMessage)) == nil; i++ {
		line, from = line+bytes.Count(value[from:d.InputOffset()], []byte("\n")), d.InputOffset()
		l[fmt.Sprintf("%s[%d]", field, i)] = line
	}
}

// syntaxError parses the text again as a whole, which gives an exact offset.
func syntaxError(text []byte, field string) error {
	err, offset := json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)), int64(len(text))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset = syntax.Offset
	}
	if field != "" {
		err = fmt.Errorf("after %.80q: %w", field, err)
	}
	return fmt.Errorf("line %d: %w", lineAt(text, offset-1), err)
}
