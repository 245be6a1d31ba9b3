package allocation

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/sign"
)

// ignoredMax bounds the names in Content.Ignored, since each entry of a JSON file may have its own.
const ignoredMax = 20

// Content is what a file holds beside its balances.
type Content struct {
	Owners  map[sign.PublicKey]sign.PublicKey // by validator: none, or one for each
	Ignored []string                          // the quoted names of other columns or fields; "and more" may end them
}

// Read passes each balance of a file to add, and returns the rest. After an error the caller must
// discard the balances.
func Read(raw []byte, validators []sign.PublicKey, add func(sign.PublicKey, uint64)) (none Content, _ error) {
	if bytes.HasPrefix(raw, []byte("PK\x03\x04")) {
		return none, errors.New("the file is a workbook or an archive: save the sheet as CSV")
	}
	text, err := decodeText(raw)
	if err != nil {
		return none, err
	}
	f := &file{validators: validators, add: add, holders: map[sign.PublicKey]place{}, owners: map[sign.PublicKey]sign.PublicKey{}}
	if start := bytes.TrimSpace(text); len(start) > 0 && (start[0] == '{' || start[0] == '[') {
		err = f.readJSON(text)
	} else {
		err = f.readCSV(text)
	}
	if err != nil {
		return none, err
	}
	if len(f.holders) == 0 {
		return none, errors.New("the file names no holder")
	}
	for _, v := range validators {
		if _, owned := f.owners[v]; !owned && len(f.owners) > 0 {
			return none, fmt.Errorf("validator %v has no owner: name the owners of all validators, or of none", v)
		}
	}
	return Content{f.owners, f.ignored}, nil
}

// file collects what either format yields.
type file struct {
	validators []sign.PublicKey
	add        func(sign.PublicKey, uint64)
	holders    map[sign.PublicKey]place
	owners     map[sign.PublicKey]sign.PublicKey
	ignored    []string
}

// ignore notes a column or field that has no role.
func (f *file) ignore(name string) {
	quoted := fmt.Sprintf("%.40q", name)
	switch {
	case len(f.ignored) > ignoredMax, slices.Contains(f.ignored, quoted):
	case len(f.ignored) == ignoredMax:
		f.ignored = append(f.ignored, "and more")
	default:
		f.ignored = append(f.ignored, quoted)
	}
}

// place is a position in a file. The column is 0 where the line says enough.
type place struct{ line, column int }

func (p place) String() string {
	if p.column == 0 {
		return fmt.Sprintf("line %d", p.line)
	}
	return fmt.Sprintf("line %d, column %d", p.line, p.column)
}

// cell is a value with its place.
type cell struct {
	text string
	at   place
}

// role is the meaning of a column or field.
type role int

const (
	ignored role = iota
	holder
	amount
	validator // the keys of the validators that the holder owns
	roleCount
)

func roleOf(name string) role {
	switch strings.ToLower(strings.TrimSpace(name)) {
	case "holder", "address", "account", "key", "to":
		return holder
	case "amount", "balance", "tokens":
		return amount
	case "validator", "validators":
		return validator
	}
	return ignored
}

// entry is what a file says about one holder.
type entry [roleCount]cell

func (f *file) addEntry(e entry) error {
	key, err := parseKey(e[holder])
	if err != nil {
		return err
	}
	if first, repeated := f.holders[key]; repeated {
		return fmt.Errorf("%v: holder %v is repeated from %v: give each holder one amount", e[holder].at, key, first)
	}
	n, err := parseAmount(e[amount].text)
	if err != nil {
		return fmt.Errorf("%v: the amount %.80q %w", e[amount].at, e[amount].text, err)
	}
	f.holders[key] = e[holder].at
	f.add(key, n)
	for owned := range strings.FieldsSeq(e[validator].text) {
		if err := f.addOwner(cell{owned, e[validator].at}, e[holder]); err != nil {
			return err
		}
	}
	return nil
}

func (f *file) addOwner(owned, owner cell) error {
	key, err := parseKey(owned)
	if err != nil {
		return err
	}
	if !slices.Contains(f.validators, key) {
		return fmt.Errorf("%v: key %v is no validator of this genesis", owned.at, key)
	}
	if first, repeated := f.owners[key]; repeated {
		return fmt.Errorf("%v: validator %v has the owner %v already", owned.at, key, first)
	}
	f.owners[key], err = parseKey(owner)
	return err
}

func parseKey(c cell) (key sign.PublicKey, _ error) {
	digits := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(c.text)), "0x")
	if key.UnmarshalText([]byte(digits)) != nil || key == (sign.PublicKey{}) {
		return key, fmt.Errorf("%v: %.80q is no public key: want 64 hexadecimal digits, not all of them 0", c.at, c.text)
	}
	return key, nil
}
