package node

import (
	"context"
	"errors"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

// treePool is the part of a tree that reaches the mempool.
type treePool interface {
	nextTransactions(ctx context.Context, count int) ([]host.Request, error)
	offerTransaction(ctx context.Context, lane string, raw []byte) error
}

// NextTransactions returns the first transactions of a block that this node would make now, at most count.
func (t *Tree) NextTransactions(ctx context.Context, count int) ([]host.Request, error) {
	return t.impl.(treePool).nextTransactions(ctx, count)
}

// OfferTransaction adds a transaction that has come through the engine to a lane of the mempool.
// The errors are those of mempool.Lane.Offer.
func (t *Tree) OfferTransaction(ctx context.Context, lane string, raw []byte) error {
	return t.impl.(treePool).offerTransaction(ctx, lane, raw)
}

func (pr *proposer) nextTransactions(ctx context.Context, count int) (next []host.Request, _ error) {
	b, err := stm.Query(ctx, func(tx *stm.Tx) *execution.Builder {
		tip := pr.view.engineTip(tx)
		tx.Check(pr.pool.Snapshot(tx).Tip == tip)
		return pr.builder(tx, tip.Point.Slot+1)
	})
	if err != nil {
		return nil, err
	}
	entries := b.Candidates()
	for _, e := range entries[:min(len(entries), max(count, 0))] {
		next = append(next, host.Request{ID: e.ID, Raw: e.Raw})
	}
	return next, nil
}

func (pr *proposer) offerTransaction(ctx context.Context, lane string, raw []byte) error {
	return pr.pool.Lane(lane).Offer(ctx, raw)
}

func (plainTree) nextTransactions(context.Context, int) ([]host.Request, error) { return nil, nil }

func (plainTree) offerTransaction(context.Context, string, []byte) error {
	return errors.ErrUnsupported
}
