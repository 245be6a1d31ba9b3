package client

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// Entry is one entry of a table.
type Entry[K comparable, V any] struct {
	Key   K
	Value V
}

// Span selects entries of a table. The zero value has all of them, in the order of their keys.
type Span[K comparable] struct {
	// Prefix keeps the keys that have the same first Fields fields, or array elements. Set both or neither.
	Prefix *K
	Fields int

	From     *K // the key at which the listing begins, whether or not it has an entry
	Backward bool
}

// List yields a table's entries, and asks for further pages as the loop goes on. An error is its last item.
// All pages show one state: that of [Client.At], or else the newest at the start. So the loop must end
// while the node retains that state.
func List[K comparable, V any](ctx context.Context, c *Client, table kvledger.Table[K, V], span Span[K]) iter.Seq2[Entry[K, V], error] {
	return func(yield func(Entry[K, V], error) bool) {
		var e Entry[K, V]
		l := listing{string(table), reflect.ValueOf(span.Prefix).Elem(), reflect.ValueOf(span.From).Elem(), span.Fields, span.Backward}
		if err := c.list(ctx, l, &e.Key, &e.Value, func() bool { return yield(e, nil) }); err != nil {
			yield(Entry[K, V]{}, err)
		}
	}
}

// listing is a Span of a table without its type parameter.
type listing struct {
	table        string
	prefix, from reflect.Value // not valid if they are not set
	fields       int
	backward     bool
}

// query returns the query for the first page.
func (l listing) query() (string, error) {
	query := l.table + "@hex"
	if l.backward {
		query += "@back"
	}
	if l.prefix.IsValid() != (l.fields > 0) {
		return "", fmt.Errorf("the span's Fields is %d: want 1 or more with a Prefix, and 0 without", l.fields)
	}
	separator, key := ":", l.from
	if l.prefix.IsValid() {
		query += fmt.Sprint("@prefix", l.fields)
		if !l.from.IsValid() {
			separator, key = "/", l.prefix
		}
	}
	if !key.IsValid() {
		return query, nil
	}
	encoded, err := keycodec.Append(nil, key)
	if err == nil && l.prefix.IsValid() {
		err = l.checkPrefix(string(encoded))
	}
	return fmt.Sprintf("%s@%s%x", query, separator, encoded), err
}

// checkPrefix refuses a first key outside the prefix, since the node takes the prefix from that key.
func (l listing) checkPrefix(first string) error {
	prefix, err := keycodec.Prefix(l.prefix, l.fields)
	if err == nil && !strings.HasPrefix(first, prefix) {
		return errors.New("the span's From does not begin with the fields of its Prefix")
	}
	return err
}

// list sets what key and value point to, and calls visit, for each entry.
func (c *Client) list(ctx context.Context, l listing, key, value any, visit func() bool) error {
	query, err := l.query()
	if err != nil {
		return fmt.Errorf("client: table %s: %w", l.table, err)
	}
	for first := true; query != ""; first = false {
		v, err := c.readPages(ctx, query, !first) // many loops end within the first page
		if err != nil {
			return err
		}
		if v.Height > 0 && first {
			c = c.At(chain.BlockNo(v.Height))
		} else if v.Height > 0 && c.height == nil { // no request can name the state of the genesis
			return fmt.Errorf("client: table %s: the first block has arrived between two pages: list the table again", l.table)
		}
		for _, page := range append([]string{v.Value}, v.Following...) {
			if query, err = l.visitPage(page, key, value, visit); query == "" {
				return err
			}
		}
	}
	return nil
}

// visitPage is list for one page. It returns the query for the next, or "" if the listing ends or fails.
func (l listing) visitPage(text string, key, value any, visit func() bool) (next string, _ error) {
	var page struct {
		Entries []struct{ Key, Value string }
		Next    string
	}
	if err := json.Unmarshal([]byte(text), &page); err != nil {
		return "", fmt.Errorf("client: table %s: the answer is no listing: %w", l.table, err)
	}
	for _, e := range page.Entries {
		if raw, err := hex.DecodeString(e.Key); err != nil || !keycodec.Decode(string(raw), reflect.ValueOf(key).Elem()) {
			return "", fmt.Errorf("client: a key in table %s has another type than %v", l.table, reflect.TypeOf(key).Elem())
		}
		if err := valuecodec.UnmarshalHex(e.Value, value); err != nil {
			return "", fmt.Errorf("client: a value in table %s has another type: %w", l.table, err)
		}
		if !visit() {
			return "", nil
		}
	}
	return page.Next, nil
}
