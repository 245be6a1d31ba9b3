package dashboard

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/roster"
)

const (
	queryBytesMax = 4096
	lookUpTimeout = 5 * time.Second  // at one node
	findTimeout   = 15 * time.Second // at all; below the server's limit
)

// found is the result of a look-up. It is text, because JavaScript would round large numbers.
type found struct {
	Kind string `json:"kind"`
	Node string `json:"node"`
	Text string `json:"text"`
}

// find looks q up, first at the node that the request names. Without a kind, it tries a block, a
// transaction, an account and a query of the ledger.
func (d *Dashboard) find(r *http.Request) (found, error) {
	ctx, cancel := env.WithTimeout(r.Context(), findTimeout)
	defer cancel()
	id, kinds := r.FormValue("q"), []string{r.FormValue("kind")}
	if kinds[0] == "" {
		id, kinds = strings.TrimSpace(id), []string{"block", "tx", "account", "query"}
	}
	if i := slices.IndexFunc(d.config.Accounts, func(a Account) bool { return a.Name == id }); i >= 0 && slices.Contains(kinds, "account") {
		id, kinds = d.config.Accounts[i].Address, []string{"account"}
	}
	nodes, err := d.recentNodes(ctx)
	if err != nil {
		return found{}, err
	}
	var refused, failed error
	for _, kind := range kinds {
		path, err := routeOf(kind, id)
		if err != nil {
			return found{}, err
		}
		for _, n := range worthAsking(nodes, r.FormValue("node"), kind) {
			switch raw, err := lookUp(ctx, n.Node, kind, id, path); {
			case err == nil && len(kinds) > 1 && kind == "account" && d.isMistypedHash(id, raw):
			case err == nil:
				text, err := json.MarshalIndent(raw, "", "  ")
				return found{kind, n.Name, string(text)}, err
			case hasStatus(err, http.StatusNotFound), hasStatus(err, http.StatusBadRequest):
				refused = cmp.Or(refused, err)
			default:
				failed = cmp.Or(failed, err)
			}
		}
	}
	if len(kinds) > 1 {
		refused = api.NotFound("no running node has a block, transaction, account or entry %.200q", id)
	}
	return found{}, cmp.Or(failed, refused, errors.New("no node answers"))
}

// isMistypedHash reports whether a search for a hash has only found an account that nobody has used or named.
// Where addresses are keys, every hash is such an account.
func (d *Dashboard) isMistypedHash(id string, answer json.RawMessage) bool {
	var account api.Account
	if _, ok := asHash(id); !ok || json.Unmarshal(answer, &account) != nil {
		return false
	}
	named := slices.ContainsFunc(slices.Concat(d.config.Accounts, d.config.Payees), func(a Account) bool { return a.Address == account.Address })
	return !named && account.Balance == 0 && account.Next == 0
}

// asHash returns the usual spelling of a text, and whether that is a hash or a key in hexadecimal.
func asHash(text string) (string, bool) {
	text = strings.TrimPrefix(strings.ToLower(text), "0x")
	return text, new(chain.Hash).UnmarshalText([]byte(text)) == nil
}

// routeOf returns the node's route for a look-up. The page can reach no other.
func routeOf(kind, id string) (string, error) {
	switch kind {
	case "validators", "ledger":
		return "/" + kind, nil
	case "headers", "chain":
		from, limit, _ := strings.Cut(id, "+")
		return "/" + kind + "?" + url.Values{"from": {from}, "limit": {limit}}.Encode(), nil
	case "history":
		before, value, _ := strings.Cut(id, "+")
		return api.HistoryFilter{Value: value}.Path("before", before), nil
	case "block", "tx", "account", "query":
		if id == "" || len(id) > queryBytesMax {
			return "", invalid("the search has %d bytes, want a height, hash, account or key of 1 to %d", len(id), queryBytesMax)
		}
		if key, ok := asHash(id); ok && kind == "account" { // an address that is no key may depend on its case
			id = key
		}
		return "/" + kind + "/" + strings.ReplaceAll(url.PathEscape(id), ".", "%2E"), nil // ".." must not move up
	}
	return "", invalid("kind is %.40q, want block, tx, account, query, validators, ledger, history, headers or chain", kind)
}

// worthAsking returns the preferred node, and then the others that answer, best first. It leaves out
// those that would repeat an answer.
func worthAsking(nodes []nodeState, preferred, kind string) (out []nodeState) {
	nodes = slices.SortedStableFunc(slices.Values(nodes), bestFirst)
	if i := slices.IndexFunc(nodes, func(n nodeState) bool { return n.Name == preferred }); i >= 0 {
		nodes = slices.Concat(nodes[i:i+1], nodes[:i], nodes[i+1:])
	}
	for _, n := range nodes {
		// Each node has a mempool of its own. An entry that the best node lacks is absent, whatever a
		// node that lags still holds. Only some nodes may keep a history.
		repeats := kind != "tx" && kind != "history" && slices.ContainsFunc(out, func(asked nodeState) bool {
			return kind == "query" || asked.Status.Tip == n.Status.Tip && asked.Status.Oldest <= n.Status.Oldest
		})
		if !n.Silent && !repeats {
			out = append(out, n)
		}
	}
	return out
}

// lookUp returns a node's answer as it is, except that it adds their states to the validators.
func lookUp(ctx context.Context, n Node, kind, id, path string) (json.RawMessage, error) {
	switch kind {
	case "validators":
		return asJSON(askWith(ctx, n, roster.Read))
	case "query": // Query notices a key that a proxy has changed
		return asJSON(askWith(ctx, n, func(ctx context.Context, c *api.Client) (api.Value, error) { return c.Query(ctx, id, "") }))
	}
	return ask[json.RawMessage](ctx, n, path)
}

func asJSON[T any](answer T, err error) (json.RawMessage, error) {
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// ask gets one route of a node.
func ask[T any](ctx context.Context, n Node, path string) (T, error) {
	return askWith(ctx, n, func(ctx context.Context, c *api.Client) (T, error) { return api.Get[T](ctx, c, path) })
}

func askWith[T any](ctx context.Context, n Node, read func(context.Context, *api.Client) (T, error)) (body T, _ error) {
	client, err := connect(n)
	if err != nil {
		return body, err
	}
	defer client.Close()
	ctx, cancel := env.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	return read(ctx, client)
}

func connect(n Node) (*api.Client, error) {
	if n.State != Running {
		return nil, invalid("%s is %s", n.Name, n.State)
	}
	return api.NewClient(n.URL)
}
