package client_test

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/store"
)

// The restored node halts below the indexer's last block, so no link between blocks can reveal the restore.
func TestIndexerNoticesARestore(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	s.await(func(status api.Status) bool { return status.Final > 2 })
	var backup bytes.Buffer
	must(store.WriteCheckpoint(ctx, &backup, s.config.Store))
	haltAt := s.await(func(api.Status) bool { return true }).Height + 30 // over a second of slots, since times count in seconds
	kept := must(firstBlock(ctx, s.client(nil), 1))

	// A page of one block lets the test choose the indexer's last.
	c := s.client(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		if r.URL.Path == "/chain" {
			r.URL.RawQuery = fmt.Sprintf("from=%s&limit=1", r.FormValue("from"))
		}
		node.ServeHTTP(w, r)
	})
	c.RetryFor = 200 * time.Millisecond
	next, stop := iter.Pull2(c.Blocks(ctx, 1))
	defer stop()
	var lost client.Block
	for uint64(lost.Height) <= haltAt {
		var err error
		lost, err, _ = next()
		require.NoError(t, err)
	}

	s.stop()
	s.config.Store = store.NewMemory()
	s.config.HaltAt = haltAt
	must(store.Restore(ctx, s.config.Store, &backup))
	require.NoError(t, recovery.Rejoin(ctx, s.config.Store, recovery.Config{
		Genesis: s.config.Genesis, Key: s.config.Keys.Leader, Protocol: tendermint.Protocol(), Stopped: time.Now(), Unsafe: true, Era: 1,
	}))
	s.start()
	s.await(func(status api.Status) bool { return status.Final == haltAt })

	_, err, _ := next()
	require.ErrorIs(t, err, client.ErrGap)
	require.ErrorContains(t, err, "restored, relaunched or other chain")
	for _, err := range c.BlocksAfter(ctx, client.Block{Height: lost.Height, Hash: lost.Hash, Time: lost.Time}) {
		require.ErrorIs(t, err, client.ErrGap, "after a restart")
	}
	for b, err := range c.BlocksAfter(ctx, kept) {
		require.NoError(t, err, "after undoing the lost blocks")
		if uint64(b.Height) == haltAt {
			break
		}
	}
}

func TestBlocksAfterRefusesANextBlockOfAnotherChain(t *testing.T) {
	s := serve(t, giftApp(), "tendermint", home.Tuning{})
	c := s.client(nil)
	last := must(firstBlock(t.Context(), c, 1))
	last.Hash[0]++
	for _, err := range c.BlocksAfter(t.Context(), last) {
		require.ErrorIs(t, err, client.ErrGap)
	}
}
