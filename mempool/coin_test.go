package mempool_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Cheap payments to an account do not delay its own payment, even if a higher fee follows them.
func TestCoinFeesBuySpace(t *testing.T) {
	const cheap = 200
	c := newCoins(t, 2)
	pay := func(from int, nonce, fee uint64) []byte {
		transfer := coin.Transfer{To: coin.AddressOf(c.keys[1-from].Public()), Amount: 1, Fee: fee, Nonce: nonce}
		return coin.Sign(c.keys[from], c.genesis.Hash(), transfer).Bytes()
	}
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		pool, err := c.open(ctx, s, c.ledger)
		require.NoError(t, err)
		for nonce := range uint64(cheap) {
			require.NoError(t, pool.Offer(ctx, pay(0, nonce, 1)))
		}
		require.NoError(t, pool.Offer(ctx, pay(0, cheap, 1_000_000)))
		require.NoError(t, pool.Offer(ctx, pay(1, 0, 2)))
		snapshot, err := stm.Query(ctx, pool.Snapshot)
		require.NoError(t, err)
		block := snapshot.Fit(snapshot.Tip, c.now.Load(ctx).state, 1000)
		require.Equal(t, pay(1, 0, 2), block[0].Bytes())
		_, err = c.grown(ctx, block)
		return err
	}))
}
