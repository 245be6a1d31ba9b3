package allocation

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// document reads JSON by tokens, because json.Unmarshal lets the last of two equal keys win.
// Its text is valid JSON, so the decoder cannot fail.
type document struct {
	*file
	text    []byte
	decoder *json.Decoder
	offset  int
	at      place // of offset
}

func (f *file) readJSON(text []byte) error {
	d := &document{file: f, text: text, decoder: json.NewDecoder(bytes.NewReader(text)), at: place{1, 1}}
	if syntax, bad := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(struct{}))); bad {
		d.advance(int(syntax.Offset) - 1)
		return fmt.Errorf("%v: %w", d.at, syntax)
	}
	d.decoder.UseNumber()
	if d.peek() == '[' {
		return d.readBalances()
	}
	sections := map[string]bool{}
	return d.readObject(func(name cell) error {
		section := strings.ToLower(name.text)
		read := d.readBalances
		switch section {
		case "balances", "allocations", "accounts", "holders":
			section = "balances"
		case "owners":
			read = d.readOwners
		default:
			if !isKey(name) {
				return fmt.Errorf(`%v: the field %.80q is unknown: want "balances", "owners" or a key of 64 hexadecimal digits`, name.at, name.text)
			}
			return d.readAmountOf(name)
		}
		if sections[section] {
			return fmt.Errorf("%v: the field %q gives the %s a second time", name.at, name.text, section)
		}
		sections[section] = true
		return read()
	})
}

// readBalances reads a list of entries, or an object of amounts by holder.
func (d *document) readBalances() error {
	if d.peek() != '[' {
		return d.readObject(d.readAmountOf)
	}
	return d.readItems(d.readEntry)
}

func (d *document) readAmountOf(key cell) error {
	value, err := d.readScalar()
	if err != nil {
		return err
	}
	return d.addEntry(entry{holder: key, amount: value})
}

func (d *document) readEntry() error {
	d.peek()
	e := entry{holder: {at: d.at}, amount: {at: d.at}}
	var names [roleCount]string
	err := d.readObject(func(name cell) (err error) {
		r := roleOf(name.text)
		if r == ignored {
			d.ignore(name.text)
			return d.decoder.Decode(new(json.RawMessage))
		}
		if names[r] != "" {
			return fmt.Errorf("%v: the field %q repeats the field %q", name.at, name.text, names[r])
		}
		names[r] = name.text
		e[r], err = d.readScalar()
		return err
	})
	if err != nil {
		return err
	}
	return d.addEntry(e)
}

func (d *document) readOwners() error {
	if d.peek() == 'n' { // null, which is how Go writes a nil map
		_, err := d.readScalar()
		return err
	}
	return d.readObject(func(owned cell) error {
		owner, err := d.readScalar()
		if err != nil {
			return err
		}
		return d.addOwner(owned, owner)
	})
}

// readObject calls readValue after the name of each field.
func (d *document) readObject(readValue func(name cell) error) error {
	if d.peek() != '{' {
		return fmt.Errorf("%v: want an object, which begins with {", d.at)
	}
	return d.readItems(func() error {
		name, err := d.readScalar()
		if err != nil {
			return err
		}
		return readValue(name)
	})
}

// readItems calls readItem for each item between a pair of brackets.
func (d *document) readItems(readItem func() error) error {
	_, err := d.decoder.Token()
	for err == nil && d.decoder.More() {
		err = readItem()
	}
	if err == nil {
		_, err = d.decoder.Token()
	}
	return err
}

// readScalar returns a string, a number as it was written, or an empty cell for null.
func (d *document) readScalar() (cell, error) {
	d.peek()
	token, err := d.decoder.Token()
	switch value := token.(type) {
	case string:
		return cell{value, d.at}, nil
	case json.Number:
		return cell{value.String(), d.at}, nil
	case nil:
		return cell{at: d.at}, err
	}
	return cell{}, fmt.Errorf("%v: found %v, want a string or a number", d.at, token)
}

// peek moves the place to the next token, which must exist, and returns its first byte.
func (d *document) peek() byte {
	rest := bytes.TrimLeft(d.text[d.decoder.InputOffset():], " \t\n,:")
	d.advance(len(d.text) - len(rest))
	return rest[0]
}

func (d *document) advance(offset int) {
	for ; d.offset < offset; d.offset++ {
		d.at.column++
		if d.text[d.offset] == '\n' {
			d.at = place{d.at.line + 1, 1}
		}
	}
}
