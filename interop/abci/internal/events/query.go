// Package events indexes the events of an ABCI application, and evaluates CometBFT's queries on them.
//
// A [Query] filters a subscription, and a [Search] finds transactions or blocks in an [Index]. The
// index is derived from stored results, so it can always be built again. One task may change an index
// while any number search it.
package events

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/libs/pubsub/query"
	"github.com/cometbft/cometbft/libs/pubsub/query/syntax"
	"github.com/cometbft/cometbft/types"
)

const queryBytesMax = 512

// Query is a conjunction of conditions in CometBFT's syntax. It is immutable.
type Query struct {
	text       string
	conditions []condition
	hash       []byte
}

type condition struct {
	syntax.Condition
	compiled *query.Query
}

// Parse checks the length and the syntax of a query.
func Parse(text string) (q Query, _ error) {
	if len(text) > queryBytesMax {
		return q, fmt.Errorf("query has %d bytes, limit is %d", len(text), queryBytesMax)
	}
	parsed, err := syntax.Parse(text)
	if err != nil {
		return q, fmt.Errorf("failed to parse query %q: %w; want conditions such as type.key='text', joined by AND", text, err)
	}
	q.text = parsed.String()
	for _, c := range parsed {
		compiled, err := query.Compile(syntax.Query{c})
		if err != nil {
			return q, fmt.Errorf("failed to parse query %q: %w", text, err)
		}
		if c.Tag == types.TxHashKey && c.Op == syntax.TEq {
			if q.hash, err = hex.DecodeString(c.Arg.Value()); err != nil || len(q.hash) != types.TxKeySize {
				return q, fmt.Errorf("tx.hash is %v, want %d hexadecimal digits", c.Arg, 2*types.TxKeySize)
			}
		}
		q.conditions = append(q.conditions, condition{c, compiled})
	}
	return q, nil
}

// String returns the query with normalized white space.
func (q Query) String() string { return q.text }

// TxHash returns the hash that the query demands of a transaction, or nil.
func (q Query) TxHash() []byte { return q.hash }

// Allows reports whether a value satisfies all conditions on a tag.
func (q Query) Allows(tag, value string) bool {
	return !slices.ContainsFunc(q.conditions, func(c condition) bool { return c.Tag == tag && !c.accepts(value) })
}

// Matches reports whether each condition holds for some attribute, as a subscription demands.
func (q Query) Matches(attributes map[string][]string) bool {
	for _, c := range q.conditions {
		holds := slices.ContainsFunc(attributes[c.Tag], c.accepts)
		if !holds && c.Op == syntax.TExists { // the tag may be an event's type
			holds, _ = c.compiled.Matches(attributes) // it never fails
		}
		if !holds {
			return false
		}
	}
	return true
}

func (c condition) accepts(value string) bool {
	switch {
	case c.Op == syntax.TExists:
		return true
	case c.Op == syntax.TEq && c.Tag == types.TxHashKey:
		return strings.EqualFold(value, c.Arg.Value())
	case c.Op == syntax.TEq && c.Arg.Type == syntax.TString:
		return value == c.Arg.Value()
	case c.Arg.Type == syntax.TNumber: // parsing takes quadratic time, and no query has this many digits
		value = value[:min(len(value), queryBytesMax)]
	}
	holds, _ := c.compiled.Matches(map[string][]string{c.Tag: {value}}) // it never fails
	return holds
}

// Attributes returns the values of all attributes by tag, which is "type.key".
func Attributes(events []pb.Event) map[string][]string {
	values := map[string][]string{}
	for _, e := range events {
		for _, a := range e.Attributes {
			if e.Type != "" && a.Key != "" {
				tag := e.Type + "." + a.Key
				values[tag] = append(values[tag], a.Value)
			}
		}
	}
	return values
}
