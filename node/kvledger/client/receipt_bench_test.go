package client_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// BenchmarkReceipt times GET /tx/HASH for the payments of the newest block, by their number. The first
// request decodes the block, and is timed too. So with -benchtime 1500x, each of 1,500 senders asks once.
func BenchmarkReceipt(b *testing.B) {
	for _, payments := range []int{15, 150, 1500} {
		b.Run(fmt.Sprint("payments=", payments), func(b *testing.B) {
			require.NoError(b, registry.Run(b.Context(), func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				n := startQuietValidator(ctx, s)
				ids := payInOneBlock(ctx, b, n, payments)
				handler := api.NewHandler(n, api.Extra{Metrics: http.NotFoundHandler()})
				for i := 0; b.Loop(); i++ {
					w := httptest.NewRecorder()
					handler.ServeHTTP(w, httptest.NewRequest("GET", "/tx/"+ids[i%payments].String(), nil))
					require.Contains(b, w.Body.String(), `"receipt":`)
				}
				return nil
			}))
		})
	}
}

// startQuietValidator starts a chain of one validator, whose empty blocks are far apart.
func startQuietValidator(ctx context.Context, s *registry.Scope) *app.Node {
	a := must(app.New(giftApp().Spec()))
	h := must(home.New(a.Params(home.Params{Nodes: 1, Slot: 3 * time.Second, Start: time.Now()}, nil)))
	config := app.Config{
		Name: home.NodeName(0), Genesis: h.Genesis, Key: h.Nodes[0].Leader, HostKey: h.Nodes[0].Host,
		Consensus: "tendermint", Store: store.NewMemory(),
	}
	config.EmptyInterval = home.Duration(20 * time.Second)
	return must(a.Start(ctx, s, config, func(app.Transport) (node.Network, error) {
		return simnet.New(simnet.Config{}).Join(ctx, "validator", simnet.NodeConfig{})
	}, app.Links{}))
}

// payInOneBlock uses up a slot with one payment. The others then gather for the block of the next slot.
func payInOneBlock(ctx context.Context, b *testing.B, n *app.Node, payments int) (ids []chain.Hash) {
	var raws [][]byte
	e := from(1)
	e.Genesis = stm.Peek(ctx, n.Status).Genesis
	for ; e.Nonce <= uint64(payments); e.Nonce++ {
		raw := must(giftApp().SignFor(0, e, one(fmt.Sprintf("%032d", e.Nonce))))
		raws, ids = append(raws, raw), append(ids, chain.HashOf(raw))
	}
	blockOf := func(id chain.Hash) api.Place {
		require.NoError(b, stm.Await(ctx, func(tx *stm.Tx) bool { return n.Tx(tx, id).Final }))
		return *stm.Peek(ctx, func(tx *stm.Tx) api.Tx { return n.Tx(tx, id) }).Block
	}
	must(n.Submit(ctx, raws[0]))
	blockOf(ids[0])
	for _, raw := range raws[1:] {
		must(n.Submit(ctx, raw))
	}
	require.Equal(b, blockOf(ids[1]), blockOf(ids[payments]), "the payments took longer than a slot to submit")
	return ids[1:]
}
