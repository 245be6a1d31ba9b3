package node

import (
	"context"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

// NextTransactions returns the first transactions of a block that this node would make now, at most count.
// It has the ledger make that block's body, which may cost as much as executing it.
func (t *Tree) NextTransactions(ctx context.Context, count int) ([]host.Request, error) {
	return partsOf(t).proposer.nextTransactions(ctx, count)
}

// CandidateTransactions is a cheap estimate of NextTransactions, which counts only bytes. The ledger's
// Body may leave some of them out, for a limit of its own or because they are not due.
func (t *Tree) CandidateTransactions(ctx context.Context, count int) ([]host.Request, error) {
	return partsOf(t).proposer.candidateTransactions(ctx, count)
}

// OfferTransaction adds a transaction that has come through the engine to a lane of the mempool.
// The errors are those of mempool.Lane.Offer.
func (t *Tree) OfferTransaction(ctx context.Context, lane string, raw []byte) error {
	return partsOf(t).proposer.offerTransaction(ctx, lane, raw)
}

// PendingTransactions returns a snapshot of the mempool, as IDs and bytes that must not be changed.
// Iterate over it outside of tx.
func (t *Tree) PendingTransactions(tx *stm.Tx) iter.Seq2[chain.Hash, []byte] {
	return partsOf(t).proposer.pendingTransactions(tx)
}

// BlockTransactions returns the transactions that the ledger finds in a block.
func (t *Tree) BlockTransactions(b chain.Block) ([][]byte, error) {
	return partsOf(t).proposer.blockTransactions(b)
}

func (pr *proposer) pendingTransactions(tx *stm.Tx) iter.Seq2[chain.Hash, []byte] {
	snapshot := pr.pool.Snapshot(tx)
	return func(yield func(chain.Hash, []byte) bool) {
		for e := range snapshot.All() {
			if !yield(e.ID, e.Raw) {
				return
			}
		}
	}
}

func (pr *proposer) blockTransactions(b chain.Block) ([][]byte, error) {
	return pr.cfg.Ledger.Transactions(b)
}

func (pr *proposer) nextTransactions(ctx context.Context, count int) ([]host.Request, error) {
	return pr.requests(ctx, count, func(b *execution.Builder) []mempool.Entry[any] {
		if pr.view.exec.Halt(b.On.Tip.BlockNo, b.On.State) != nil { // no block may follow, nor be executed
			return nil
		}
		return b.Held()
	})
}

func (pr *proposer) candidateTransactions(ctx context.Context, count int) ([]host.Request, error) {
	return pr.requests(ctx, count, (*execution.Builder).Candidates)
}

// requests returns the first transactions that choose picks for the next block.
func (pr *proposer) requests(ctx context.Context, count int, choose func(*execution.Builder) []mempool.Entry[any]) (next []host.Request, _ error) {
	b, err := stm.Query(ctx, func(tx *stm.Tx) *execution.Builder {
		tip := pr.view.engineTip(tx)
		tx.Check(pr.pool.Snapshot(tx).Tip == tip)
		return pr.builder(tx, tip.Point.Slot+1)
	})
	if err != nil {
		return nil, err
	}
	entries := choose(b)
	awaits := pr.cfg.extensions.AwaitsHeartbeat
	for _, e := range entries[:min(len(entries), max(count, 0))] {
		next = append(next, host.Request{ID: e.ID, Raw: e.Raw, Urgent: awaits != nil && awaits(b.On.State, e.Raw)})
	}
	return next, nil
}

func (pr *proposer) offerTransaction(ctx context.Context, lane string, raw []byte) error {
	return pr.pool.Lane(lane).Offer(ctx, raw)
}
