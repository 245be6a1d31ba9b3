package app

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/loadcache"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
)

// recentBlocks is the number of newest blocks whose receipts are decoded once and kept. All senders of a
// new block ask for their receipts, and a search for each would cost the square of the block's size.
// An older block is only searched. Otherwise anybody could have the node decode a whole block for each
// request, and push the new blocks out of the cache.
const recentBlocks = 4

// blockReceipts holds the receipts of one block by transaction.
type blockReceipts map[chain.Hash]spec.Receipt

// receiptCache is keyed by the hash of a block, so a rollback makes no entry wrong. It is an interface, so that
// programs do not compile the cache's generic types again.
type receiptCache interface {
	Get(ctx context.Context, block chain.Hash, load func(context.Context) (blockReceipts, error)) (blockReceipts, error)
}

//go:noinline
func newReceiptCache() receiptCache {
	return loadcache.New[chain.Hash](loadcache.Config[blockReceipts]{Capacity: recentBlocks, TTL: time.Hour})
}

// recentReceipt returns the receipt of a transaction in one of the newest blocks. After any failure it
// finds nothing, and leaves it to the search of the block to report the cause.
func recentReceipt(ctx context.Context, n *Node, block chain.Tip, id chain.Hash) (_ spec.Receipt, found bool) {
	if n.app.results == nil || block.BlockNo+recentBlocks <= stm.Peek(ctx, n.states.fragment).Tip().BlockNo {
		return spec.Receipt{}, false
	}
	receipts, err := n.receipts.Get(ctx, block.Point.Hash, func(ctx context.Context) (blockReceipts, error) {
		b, err := n.Chain.Block(ctx, block.Point)
		if err != nil {
			return nil, err
		}
		all, err := n.app.results(b)
		return byTransaction(all), err
	})
	r, found := receipts[id]
	return r, found && err == nil
}

func byTransaction(all spec.Results) blockReceipts {
	receipts := make(blockReceipts, len(all.Receipts))
	for i := range min(len(all.Transactions), len(all.Receipts)) {
		if _, repeated := receipts[all.Transactions[i]]; !repeated { // a search finds the first one too
			receipts[all.Transactions[i]] = all.Receipts[i]
		}
	}
	return receipts
}
