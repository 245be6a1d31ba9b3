package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/stm"
)

// queryCheck is the condition of "expect: {query: KEY, value: V}".
type queryCheck struct {
	app  *app.App
	key  string // an address may still be the name of a key
	want Value  // without a node, any value will do
}

// await returns nil once all of the nodes give the wanted answer.
func (q queryCheck) await(ctx context.Context, n Network, e expectation) error {
	key := q.resolvedKey(n)
	var wrong []string
	held, err := poll(ctx, e.within, func() (bool, error) {
		wrong = nil
		for _, i := range e.nodes {
			problem, err := q.ask(ctx, n, i, key)
			if err != nil {
				return false, err
			}
			if problem != "" {
				wrong = append(wrong, problem)
			}
		}
		return len(wrong) == 0, nil
	})
	if held || err != nil {
		return err
	}
	wanted := "a value"
	if q.want.node != nil {
		wanted = "the value " + q.want.summary()
	}
	return fmt.Errorf("query %s did not have %s within %v: %s", e.summary(), wanted, e.within, strings.Join(wrong, "; "))
}

// ask returns what is wrong with a node's answer, or "". It fails if waiting cannot help.
func (q queryCheck) ask(ctx context.Context, n Network, i int, key string) (problem string, _ error) {
	name := home.NodeName(i)
	h := stm.Peek(ctx, func(tx *stm.Tx) Handle { return n.Handle(tx, i) })
	if h == nil {
		return name + " is not running", nil
	}
	answer, err := h.Query(ctx, key)
	switch {
	case isBadQuery(err):
		return "", fmt.Errorf("query %.200q: %w", q.key, err)
	case err != nil:
		return fmt.Sprintf("%s: %v", name, err), ctx.Err()
	case q.want.node != nil && !q.matches(n, answer.Value):
		return fmt.Sprintf("%s has %.300s", name, api.Printable(answer.Value)), nil
	}
	return "", nil
}

// isBadQuery reports whether a node, in this process or in another, has refused a query as malformed.
func isBadQuery(err error) bool {
	if refusal, ok := errors.AsType[*api.StatusError](err); ok {
		return refusal.Status == http.StatusBadRequest
	}
	return errors.As(err, new(*api.InvalidError))
}

// resolvedKey returns the query with addresses in place of the names of keys. It leaves mistakes to the ledger.
func (q queryCheck) resolvedKey(n Network) string {
	if q.app.ReplaceInQuery == nil {
		return q.key
	}
	key, err := q.app.ReplaceInQuery(q.key, func(text string) (string, error) { return q.addressOf(n, text), nil })
	if err != nil {
		return q.key
	}
	return key
}

// addressOf returns the address of the key with a name, or else the name.
func (q queryCheck) addressOf(n Network, name string) string {
	if key := n.key(name); !key.IsZero() {
		return q.app.Address(key.Public())
	}
	return name
}

// matches compares an answer as text, and then as JSON, since a ledger may answer with either.
func (q queryCheck) matches(n Network, answer string) bool {
	if q.want.node.Kind == yaml.ScalarNode && q.want.Text() == answer {
		return true
	}
	return json.Valid([]byte(answer)) && q.matchesJSON(n, q.want, json.RawMessage(strings.TrimSpace(answer)))
}

// matchesJSON compares numbers by their digits, so that none is rounded. An object may have further fields.
func (q queryCheck) matchesJSON(n Network, want Value, got json.RawMessage) bool {
	part := func(node *yaml.Node) Value { return want.child(want.Field, node.Line, node) }
	switch want.node.Kind {
	case yaml.MappingNode:
		var fields map[string]json.RawMessage
		if json.Unmarshal(got, &fields) != nil {
			return false
		}
		for pair := range slices.Chunk(want.node.Content, 2) {
			if field, ok := fields[pair[0].Value]; !ok || !q.matchesJSON(n, part(pair[1]), field) {
				return false
			}
		}
		return true
	case yaml.SequenceNode:
		var items []json.RawMessage
		return json.Unmarshal(got, &items) == nil && slices.EqualFunc(want.node.Content, items, func(node *yaml.Node, item json.RawMessage) bool {
			return q.matchesJSON(n, part(node), item)
		})
	}
	text := string(got)
	_ = json.Unmarshal(got, &text) // only a string has quotes to remove
	return text == want.Text() || text == q.addressOf(n, want.Text())
}
