package hosted

import (
	"context"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/stm"
)

// nodeMempool implements host.Mempool. The replica calls it only while the engine runs.
type nodeMempool struct {
	*adapter
	batches bool // payloads are batches, and not blocks
}

// Transactions returns none for a payload that cannot be read, which then travels whole.
func (m nodeMempool) Transactions(ctx context.Context, payload []byte) [][]byte {
	if m.batches {
		b, _ := blockapp.DecodeBatch(payload, blockapp.BatchTxsMax)
		return b.Txs
	}
	b, err := blockapp.BlockOf(payload)
	if err != nil {
		return nil
	}
	txs, _ := m.started.Load(ctx).BlockTransactions(b)
	return txs
}

func (m nodeMempool) Pending(ctx context.Context) iter.Seq2[chain.Hash, []byte] {
	pending, err := stm.Query(ctx, m.started.Load(ctx).PendingTransactions)
	if err != nil { // the node is ending
		return func(func(chain.Hash, []byte) bool) {}
	}
	return pending
}
