package mempool_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Cheap payments to an account do not delay its own payment, even if a higher fee follows them.
func TestCoinFeesBuySpace(t *testing.T) {
	const cheap = 200
	c := newCoins(t, 2)
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		pool, err := c.open(ctx, s, c.ledger)
		require.NoError(t, err)
		for nonce := range uint64(cheap) {
			require.NoError(t, pool.Offer(ctx, c.payOther(0, nonce, 1)))
		}
		require.NoError(t, pool.Offer(ctx, c.payOther(0, cheap, 1_000_000)))
		require.NoError(t, pool.Offer(ctx, c.payOther(1, 0, 2)))
		snapshot, err := stm.Query(ctx, pool.Snapshot)
		require.NoError(t, err)
		block := snapshot.Fit(snapshot.Tip, c.now.Load(ctx).state, 1000)
		require.Equal(t, c.payOther(1, 0, 2), block[0].Bytes())
		_, err = c.grown(ctx, block)
		return err
	}))
}

func TestCoinFeeEntersALaneFullOfPaymentsToItsSender(t *testing.T) {
	c := newCoins(t, 2)
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		at := c.now.Load(ctx)
		pool, err := mempool.Open(ctx, s, mempool.Config[coin.State, coin.Transfer]{
			Ledger: c.ledger, Store: store.NewMemory(), K: 10, Limits: mempool.Limits{CountMax: 12}, // a lane holds four
			Selection: func(*stm.Tx) (chain.Fragment, coin.State) { return at.fragment, at.state },
			Block:     func(_ context.Context, p chain.Point) (chain.Block, error) { return c.blocks[p], nil },
		})
		require.NoError(t, err)
		lane := pool.Lane("public")
		for nonce := range uint64(4) {
			require.NoError(t, lane.Offer(ctx, c.payOther(0, nonce, 1)))
		}
		require.ErrorIs(t, lane.Offer(ctx, c.payOther(0, 4, 1)), mempool.ErrFull)
		return lane.Offer(ctx, c.payOther(1, 0, 1000))
	}))
}

// payOther returns a transfer between accounts 0 and 1.
func (c *coins) payOther(from int, nonce, fee uint64) []byte {
	transfer := coin.Transfer{To: coin.AddressOf(c.keys[1-from].Public()), Amount: 1, Fee: fee, Nonce: nonce}
	return coin.Sign(c.keys[from], c.genesis.Hash(), transfer).Bytes()
}
