package kvledger

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	fxamacker "github.com/fxamacker/cbor/v2"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/roundtrip"
	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
	"github.com/synodkit/synod/node/testnet/spec"
)

// A listing ends after so many entries, or once its values have so many bytes.
const (
	listedMax      = 100
	listedBytesMax = 1 << 20
)

// schema describes a Table.
type schema struct {
	name       string
	key, value reflect.Type
}

// queries answers the textual queries that App.Spec documents, from tables by name.
type queries map[string]schema

func newQueries(tables []Queryable) (queries, error) {
	q := queries{}
	for _, t := range tables {
		s := t.schema()
		if _, twice := q[s.name]; twice {
			return nil, fmt.Errorf("kvledger: two tables have the name %q", s.name)
		}
		_, err := keycodec.Append(nil, reflect.New(s.key).Elem())
		if err = cmp.Or(checkTableName(s.name), err, roundtrip.CheckType(s.value)); err != nil {
			return nil, fmt.Errorf("kvledger: table %q: %w", s.name, err)
		}
		q[s.name] = s
	}
	return q, nil
}

// reader returns the function that answers a query with JSON, or with nothing for an absent entry.
func (q queries) reader(query string, answer *string) func(*Context) error {
	return func(c *Context) (err error) {
		*answer, err = q.answer(c, query)
		return err
	}
}

func (q queries) answer(c *Context, query string) (string, error) {
	if query == "@version" {
		version, upgradeAt := c.Version()
		return fmt.Sprintf(`{"version":%d,"upgrade_at":%d}`, version, upgradeAt), nil
	}
	end := strings.IndexAny(query+"/", "/:")
	s, ok := q[query[:end]]
	if !ok {
		return "", fmt.Errorf("%w: there is no table %.80q, only %q", spec.ErrQuery, query[:end], slices.Sorted(maps.Keys(q)))
	}
	table, key := openTable(c, s.name), reflect.New(s.key)
	if end == len(query) {
		return s.list(table, nil)
	}
	if err := parseText(query[end+1:], key.Elem()); err != nil {
		return "", fmt.Errorf("%w: the key of table %s: %w", spec.ErrQuery, s.name, err)
	}
	if raw, _ := keycodec.Append(nil, key.Elem()); len(raw) > KeyBytesMax { // newQueries has checked the type
		return "", fmt.Errorf("%w: the key has %d bytes, limit is %d", spec.ErrQuery, len(raw), KeyBytesMax)
	}
	if query[end] == ':' {
		return s.list(table, key.Interface())
	}
	if raw := table.read(table.encodeKey(key.Interface())); raw != "" {
		return string(s.render(raw)), nil
	}
	return "", nil
}

func (s schema) list(table entries, from any) (string, error) {
	type entry struct {
		Key   string          `json:"key"`
		Value json.RawMessage `json:"value"`
	}
	page := struct {
		Entries []entry `json:"entries"`
		Next    string  `json:"next,omitempty"` // the query for the next page
	}{Entries: []entry{}}
	key, size := reflect.New(s.key), 0
	table.scan(from, nil, key.Interface(), func(raw string) bool {
		if len(page.Entries) == listedMax || size >= listedBytesMax {
			page.Next = s.name + ":" + formatText(key.Elem())
			return false
		}
		page.Entries, size = append(page.Entries, entry{formatText(key.Elem()), s.render(raw)}), size+len(raw)
		return true
	})
	text, err := json.Marshal(page)
	return string(text), err
}

// render returns a stored value as JSON. One that has the type of another version, or no JSON form,
// becomes a string in CBOR's diagnostic notation.
func (s schema) render(raw string) []byte {
	if value := reflect.New(s.value).Interface(); chain.Unmarshal([]byte(raw), value) == nil {
		if text, err := json.Marshal(value); err == nil {
			return text
		}
	}
	notation, _ := fxamacker.Diagnose([]byte(raw)) // chain.Marshal wrote it
	text, _ := json.Marshal(notation)              // a string always encodes
	return text
}
