package nodetest

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// Address returns the coin address of Key(i).
func Address(i int) coin.Address { return coin.AddressOf(Key(i).Public()) }

// Funds gives each of the first accounts the same amount, for a genesis of the coin ledger.
func Funds(accounts int, amount uint64) (funds []coin.Allocation) {
	for i := range accounts {
		funds = append(funds, coin.Allocation{Address: Address(i), Amount: amount})
	}
	return funds
}

// OpenCoin is the Opener of the coin ledger. Its small limits let a short test reach snapshots and
// pruning. The state is on disk if the genesis has staking.
func OpenCoin(ctx context.Context, g chain.Genesis, st store.Store) (cfg node.Config[coin.State, coin.Transfer], err error) {
	l, initial, err := coin.OpenLedger(ctx, g, st)
	if err != nil {
		return cfg, err
	}
	return node.Config[coin.State, coin.Transfer]{
		K: 4, Ledger: l, Initial: initial, States: l.States(), Encode: coin.EncodeState, Decode: l.Decoder(ctx),
		SnapshotEvery: 4, Mempool: mempool.Limits{CountMax: 256, HistoryMax: 256},
	}, nil
}
