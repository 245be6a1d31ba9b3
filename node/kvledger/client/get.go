package client

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
	"github.com/synodkit/synod/node/kvledger/internal/valuecodec"
)

// Get returns a key's value in the node's newest state, or the zero value and false. Under a protocol
// with forks, that state is not final.
func Get[K comparable, V any](ctx context.Context, c *Client, table kvledger.Table[K, V], key K) (value V, found bool, err error) {
	found, err = c.get(ctx, string(table), &key, &value)
	return value, found, err
}

func (c *Client) get(ctx context.Context, table string, key, value any) (bool, error) {
	encoded, err := keycodec.Append(nil, reflect.ValueOf(key).Elem())
	if err != nil {
		return false, fmt.Errorf("client: table %s: %w", table, err)
	}
	answer, found, err := c.Query(ctx, fmt.Sprintf("%s@hex@/%x", table, encoded))
	if !found {
		return false, err
	}
	raw, err := hex.DecodeString(strings.Trim(answer, `"`))
	if err == nil {
		err = valuecodec.Unmarshal(raw, value)
	}
	if err != nil {
		return false, fmt.Errorf("client: the value in table %s has another type: %w", table, err)
	}
	return true, nil
}

// Balance returns App.Balance of an account in the node's newest state.
func (c *Client) Balance(ctx context.Context, account sign.PublicKey) (uint64, error) {
	a, err := c.node.Account(ctx, account.String())
	return a.Balance, err
}

// Query returns the JSON that answers one of the queries of [kvledger.App.Spec], such as a listing.
func (c *Client) Query(ctx context.Context, query string) (answer string, found bool, err error) {
	v, err := c.node.Query(ctx, query, "")
	if payment.HasStatus(err, http.StatusNotFound) && strings.Contains(err.Error(), "has no value") { // and not a wrong URL
		return "", false, nil
	}
	return v.Value, err == nil, err
}
