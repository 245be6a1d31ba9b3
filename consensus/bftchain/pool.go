package bftchain

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/stm"
)

// requests implements host.RequestPool, so that a stable leader cannot leave a transaction out for long.
// It belongs to the host's request timer.
type requests struct {
	source    requestSource
	timed     blockapp.TimedTransactions
	genesis   time.Time
	unchecked time.Duration // for how long a transaction is timed before a trial block must hold it
}

func (r *requests) PendingRequests(ctx context.Context, count int) ([]host.Request, error) {
	if env.Now(ctx).Before(r.genesis) { // the leader must wait, and one that replaced it would propose at once
		return nil, nil
	}
	return r.timed.Choose(ctx, r.source, r.unchecked, count)
}

func (r *requests) AddRequest(ctx context.Context, from consensus.ID, request []byte) error {
	_ = r.source.tree.offer(ctx, fmt.Sprintf("validator %x", string(from)), request) // a failed pool ends its scope itself
	return nil
}

// DropRequest leaves the transaction to the pool, which has promised to keep it.
func (*requests) DropRequest(context.Context, chain.Hash) error { return nil }

// requestSource implements blockapp.TransactionSource. It reads no undecided state.
type requestSource struct {
	tree  *tree
	clock *blockapp.Clock
}

func (s requestSource) Tip(tx *stm.Tx) chain.Tip { return s.tree.Tip(tx) }

func (s requestSource) PendingTransactions(tx *stm.Tx) iter.Seq2[chain.Hash, []byte] {
	return s.tree.pending(tx)
}

func (s requestSource) CandidateTransactions(ctx context.Context, count int) ([]host.Request, error) {
	txs, err := s.tree.pick(ctx, stm.Peek(ctx, s.tree.final), chain.BodyBytesMax, nil)
	return firstRequests(txs, count), err
}

func (s requestSource) NextTransactions(ctx context.Context, count int) ([]host.Request, error) {
	parent := stm.Peek(ctx, s.tree.final)
	slot := stm.Peek(ctx, func(tx *stm.Tx) chain.Slot { return s.clock.SlotAfter(tx, parent.tip.Point.Slot) })
	txs, err := s.tree.pick(ctx, parent, chain.BodyBytesMax, s.tree.trialOn(parent, slot))
	return firstRequests(txs, count), err
}

func firstRequests(txs [][]byte, count int) (first []host.Request) {
	for _, raw := range txs[:min(len(txs), max(count, 0))] {
		first = append(first, host.Request{ID: chain.HashOf(raw), Raw: raw})
	}
	return first
}

// compactPool implements host.Mempool, so that a large payload travels without the transactions that a peer has.
type compactPool struct {
	modules
	batches bool // payloads are batches, and not blocks
}

// Transactions returns none for a payload that cannot be read, which then travels whole.
func (p compactPool) Transactions(_ context.Context, payload []byte) [][]byte {
	if p.batches {
		b, _ := blockapp.DecodeBatch(payload, blockapp.BatchTxsMax)
		return b.Txs
	}
	b, err := blockapp.BlockOf(payload)
	if err != nil {
		return nil
	}
	txs, _ := p.transactions(b)
	return txs
}

func (p compactPool) Pending(ctx context.Context) iter.Seq2[chain.Hash, []byte] {
	pending, err := stm.Query(ctx, p.pending)
	if err != nil { // the node is ending
		return func(func(chain.Hash, []byte) bool) {}
	}
	return pending
}
