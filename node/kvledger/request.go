package kvledger

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
)

// request is a parsed query of a table.
type request struct {
	table    schema
	listing  string // the table's name with the options
	backward bool
	stored   bool // keys and values are shown as they are stored, in hexadecimal
	fields   int  // that the listed keys share with key
	key      any  // a pointer, or nil
	resume   bool // the listing begins at key

	given partialKey   // of key
	value reflect.Type // of the table's values in the state's version
}

// parse reads a table's name, options that each begin with "@", and then "/" or ":" with a key. After
// an empty last option, the key is in its encoded form.
func (q queries) parse(query string) (req request, err error) {
	end := strings.IndexAny(query+"/", "/:")
	listing, encoded := strings.CutSuffix(query[:end], "@")
	words := strings.Split(listing, "@")
	table, ok := q.tables[words[0]]
	if !ok {
		return req, fmt.Errorf("there is no table %.80q, only %q", query[:end], slices.Sorted(maps.Keys(q.tables)))
	}
	req = request{table: table, listing: listing, resume: strings.HasPrefix(query[end:], ":")}
	for _, option := range words[1:] {
		if err := req.setOption(option); err != nil {
			return req, err
		}
	}
	if end < len(query) {
		err = req.setKey(query[end+1:], encoded)
	} else if req.fields > 0 {
		err = errors.New("a prefix needs a key")
	}
	return req, err
}

func (r *request) setOption(option string) error {
	switch option {
	case "hex":
		r.stored = true
		return nil
	case "back":
		r.backward = true
		return nil
	}
	digits, isPrefix := strings.CutPrefix(option, "prefix")
	fields, err := strconv.Atoi(digits)
	if !isPrefix || err != nil || fields < 1 {
		return fmt.Errorf(`the option is %.80q, want "hex", "back", or "prefix" with a number of fields`, option)
	}
	r.fields = fields
	_, err = keycodec.Prefix(reflect.New(r.table.key).Elem(), fields)
	return err
}

// setKey refuses a key that lacks a field which the query compares. That field would count as zero, and the
// query would find nothing.
func (r *request) setKey(text string, encoded bool) (err error) {
	if r.key, err = r.table.parseKey(text, encoded); err != nil || encoded {
		return err
	}
	if r.given, err = inspectKey(text, r.table.key); err != nil {
		return fmt.Errorf("the key of table %s: %w", r.table.name, err)
	}
	var want string
	switch {
	case r.given.missing == "":
		return nil
	case r.single():
		want = "one entry needs all fields; to list entries by their first field, ask " + r.table.name + "@prefix1/KEY"
	case r.given.fields < r.fields:
		want = fmt.Sprintf("the prefix needs the first %d of its fields", r.fields)
	case r.resume && r.given.gap:
		want = "a listing can begin only at a key's first fields"
	default:
		return nil
	}
	return fmt.Errorf("the key of table %s lacks %s: %s", r.table.name, r.given.missing, want)
}

// parseKey returns a pointer to a key.
func (s schema) parseKey(text string, encoded bool) (any, error) {
	parse := func(text string, key reflect.Value) error { return parseInput(text, key, forReading) }
	if encoded {
		parse = parseEncodedKey
	}
	key := reflect.New(s.key)
	if err := parse(text, key.Elem()); err != nil {
		return nil, fmt.Errorf("the key of table %s: %w", s.name, err)
	}
	if raw, _ := keycodec.Append(nil, key.Elem()); len(raw) > KeyBytesMax { // newQueries has checked the type
		return nil, fmt.Errorf("the key has %d bytes, limit is %d", len(raw), KeyBytesMax)
	}
	return key.Interface(), nil
}

// single reports whether the request is for one entry instead of a listing.
func (r request) single() bool { return r.key != nil && !r.resume && r.fields == 0 }

func (r request) span(table entries) span {
	s := table.spanOf(bounds{prefix: r.key, fields: r.fields, backward: r.backward})
	if !r.resume {
		return s
	}
	start := table.encodeKey(r.key)
	if r.given.missing != "" { // the listing includes every key that has the given fields
		start = table.spanOf(bounds{prefix: r.key, fields: r.given.fields}).from
	}
	if r.backward {
		s.to = above(start)
	} else {
		s.from = start
	}
	return s
}
