package api

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/coin"
)

// TestClient: what the handler says arrives.
func TestClient(t *testing.T) {
	f := newFake()
	c, _, _ := serve(t, f)
	ctx := t.Context()
	s, err := c.Status(ctx)
	require.NoError(t, err)
	require.Equal(t, Status{Name: "node0", Height: 4}, s)
	blocks, err := c.Chain(ctx, 3, 10)
	require.NoError(t, err)
	require.Equal(t, []Block{{Height: 3, BodyBytes: 10, Transfers: []Transfer{{Fields: map[string]json.RawMessage{"amount": []byte("3")}}}}}, blocks)
	id, err := c.Submit(ctx, []byte("ok"))
	require.NoError(t, err)
	require.Equal(t, chain.HashOf([]byte("ok")), id)
	_, err = c.Submit(ctx, []byte("bad"))
	require.Equal(t, &StatusError{http.StatusBadRequest, "refused: not ok"}, err)
	require.EqualError(t, err, "refused: not ok (HTTP 400)")
	for _, stage := range []Stage{Pending, Included, Refused, Unknown} {
		got, err := c.Tx(ctx, chain.HashOf([]byte(stage)))
		require.NoError(t, err)
		require.Equal(t, stage, got.Stage)
		require.Equal(t, chain.HashOf([]byte(stage)), got.Hash)
	}
	a := coin.AddressOf(sign.KeyFromSeed([32]byte{1}).Public()).String()
	account, err := c.Account(ctx, a)
	require.NoError(t, err)
	require.Equal(t, Account{Address: a, Balance: 7, Next: 2}, account)
}

func TestOnlyANodeCanCallATransactionUnknown(t *testing.T) {
	var id chain.Hash
	for body, fromNode := range map[string]bool{
		`{"stage": "unknown"}`:   true,
		`{"error": "Not Found"}`: false,
		"404 page not found":     false,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, http.StatusNotFound) }))
		t.Cleanup(server.Close)
		c, err := NewClient(server.URL)
		require.NoError(t, err)
		t.Cleanup(c.Close)
		_, err = c.TxFromNode(t.Context(), id)
		require.Equal(t, fromNode, err == nil, body)
		got, err := c.Tx(t.Context(), id)
		require.NoError(t, err, body)
		require.Equal(t, Unknown, got.Stage, body)
	}
}
