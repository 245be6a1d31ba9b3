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
}

// parse reads a table's name, options that each begin with "@", and then "/" or ":" with a key. After
// an empty last option, the key is in its encoded form.
func (q queries) parse(query string) (req request, err error) {
	end := strings.IndexAny(query+"/", "/:")
	listing, encoded := strings.CutSuffix(query[:end], "@")
	words := strings.Split(listing, "@")
	table, ok := q[words[0]]
	if !ok {
		return req, fmt.Errorf("there is no table %.80q, only %q", query[:end], slices.Sorted(maps.Keys(q)))
	}
	req = request{table: table, listing: listing, resume: strings.HasPrefix(query[end:], ":")}
	for _, option := range words[1:] {
		if err := req.setOption(option); err != nil {
			return req, err
		}
	}
	if end < len(query) {
		req.key, err = table.parseKey(query[end+1:], encoded)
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

// parseKey returns a pointer to a key.
func (s schema) parseKey(text string, encoded bool) (any, error) {
	parse := parseInput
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
	switch {
	case r.resume && r.backward:
		s.to = above(table.encodeKey(r.key))
	case r.resume:
		s.from = table.encodeKey(r.key)
	}
	return s
}
