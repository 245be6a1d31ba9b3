package app

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

type lane interface {
	VerifyBatch(raws [][]byte)
	Offer(ctx context.Context, raw []byte) error
	Held(tx *stm.Tx) (count, bytes int)
}

// Public returns the node as anybody may use it. Its transactions count as a peer's do: they are not
// journalled, and give way to higher fees. Its batches and lookups take none of the places of n.
func (n *Node) Public() *Node {
	public := *n
	public.public = true
	public.batches = gate.NewSemaphore(batchesMax)
	public.pastLookups = gate.NewSemaphore(pastLookupsMax)
	return &public
}

// admit hands transactions to the mempool. One that it has already is no error.
func (n *Node) admit(ctx context.Context, raws [][]byte) []mempool.Receipt {
	if !n.public {
		return n.pool.SubmitBatch(ctx, raws)
	}
	n.lane.VerifyBatch(raws)
	receipts := make([]mempool.Receipt, len(raws))
	for i, raw := range raws {
		id := chain.HashOf(raw)
		receipts[i] = mempool.Receipt{ID: id, Err: n.offer(ctx, id, raw)}
	}
	return receipts
}

func (n *Node) offer(ctx context.Context, id chain.Hash, raw []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	refusal := n.lane.Offer(ctx, raw)
	if refusal == nil || errors.Is(refusal, mempool.ErrKnown) {
		return nil
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if n.Core.TxStatus(tx, id).Stage == mempool.Included { // a lane does not ask the index
			return nil
		}
		return refusal
	})
}

// backlog returns the pending bytes for which a batch waits. The operator's do not wait for the public.
// Public ones wait for none, or cheap transactions would shut out those that pay more.
func (n *Node) backlog(tx *stm.Tx) int {
	if n.public {
		return 0
	}
	_, public := n.lane.Held(tx)
	return n.pool.Stats(tx).SizeBytes - public
}
