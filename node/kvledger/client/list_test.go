package client_test

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const squares kvledger.Table[uint64, uint64] = "squares"

// serveSquares runs a validator in virtual time, whose table has so many entries.
func serveSquares(t *testing.T, entries int, test func(*testing.T, http.Handler)) {
	gifts := giftApp()
	gifts.Tables = append(gifts.Tables, squares)
	gifts.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		for i := range uint64(entries) {
			squares.Set(c, i, i*i)
		}
		return nil
	}
	synctest.Test(t, func(t *testing.T) {
		over := errors.New("the test is over")
		require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			a := must(app.New(gifts.Spec()))
			h := must(home.New(a.Params(home.Params{Nodes: 1, Slot: time.Second, Start: time.Now()}, nil)))
			config := app.Config{
				Name: "node0", Genesis: h.Genesis, Key: h.Nodes[0].Leader, HostKey: h.Nodes[0].Host, Consensus: "tendermint", Store: store.NewMemory(),
			}
			n := must(a.Start(ctx, s, config, func(app.Transport) (node.Network, error) {
				return simnet.New(simnet.Config{}).Join(ctx, p2p.PeerID(config.Name), simnet.NodeConfig{})
			}, app.Links{}))
			require.NoError(t, stm.Await(ctx, func(tx *stm.Tx) bool { return n.Status(tx).Final > 0 }))
			test(t, api.NewHandler(n, api.Extra{Metrics: http.NotFoundHandler(), Routes: []api.Route{api.QueryRoute(n.QueryAt)}}))
			return over
		}), over)
	})
}

// listSquares checks the first entries of the table over a link of 40 ms, and returns the number of requests.
func listSquares(t *testing.T, node http.Handler, entries int) int {
	var requests atomic.Int32
	c := clientInMemory(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if env.Sleep(r.Context(), 40*time.Millisecond) == nil {
			node.ServeHTTP(w, r)
		}
	}))
	defer c.Close()
	began := time.Now()
	var listed uint64
	for e, err := range client.List(t.Context(), c, squares, client.Span[uint64]{}) {
		require.NoError(t, err)
		require.Equal(t, client.Entry[uint64, uint64]{Key: listed, Value: listed * listed}, e)
		listed++
		if listed == uint64(entries) {
			break
		}
	}
	require.EqualValues(t, entries, listed)
	t.Logf("%d entries: %d requests, %v", entries, requests.Load(), time.Since(began))
	return int(requests.Load())
}

func TestRequestsOfAListing(t *testing.T) {
	entries := long.N(10_000, 100_000)
	serveSquares(t, entries, func(t *testing.T, node http.Handler) {
		require.LessOrEqual(t, listSquares(t, node, entries), 2+entries/6400)
		require.Equal(t, 2, listSquares(t, node, 250), "the loop ends within a following page")

		withoutPages := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // as a node of v0.10.0
			parameters := r.URL.Query()
			parameters.Del("paged")
			r.URL.RawQuery = parameters.Encode()
			node.ServeHTTP(w, r)
		})
		require.Equal(t, entries/100, listSquares(t, withoutPages, entries))
	})
}
