package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/stm"
)

const (
	auditSlots = 10  // between two audits of the pool
	auditCount = 256 // transactions tried in one audit, unless the previous one has rejected most of its own

	// auditIntervalMin keeps audits, which call Apply for each transaction, rare when slots are short.
	auditIntervalMin = time.Second
)

// audit screens transactions that stay pending. A node that makes no blocks would otherwise hold
// for ever what the block makers have rejected, and tell its client that it is pending.
func (pr *proposer) audit(ctx context.Context) error {
	var screened uint64 // the last ticket of the previous audit, if that was full
	var rejected int    // by the previous audit
	for {
		before, err := stm.Query(ctx, func(tx *stm.Tx) mempool.Snapshot[any, any] {
			pool := pr.pool.Snapshot(tx)
			tx.Check(pool.Len > 0)
			return pool
		})
		if err != nil {
			return err
		}
		var sample []mempool.Entry[any]
		// The pool checks all that is left after each rejection. With a fixed count, the cost of an expired
		// backlog would grow with the square of its length.
		sample, screened = auditSample(before, screened, max(auditCount, 2*rejected))
		if err := env.Sleep(ctx, max(auditSlots*pr.cfg.Genesis.SlotLength, auditIntervalMin)); err != nil {
			return err
		}
		if rejected, err = pr.screenPending(ctx, sample); err != nil {
			return err
		}
	}
}

// auditSample returns up to count entries after a ticket, and the ticket for the next call.
func auditSample(pool mempool.Snapshot[any, any], after uint64, count int) (sample []mempool.Entry[any], next uint64) {
	for e := range pool.All() {
		if e.Ticket <= after {
			continue
		}
		if sample = append(sample, e); len(sample) == count {
			return sample, e.Ticket
		}
	}
	return sample, 0
}

// screenPending rejects those of the entries that are still pending and fail alone in a block, and returns
// their number.
func (pr *proposer) screenPending(ctx context.Context, entries []mempool.Entry[any]) (int, error) {
	pending, err := stm.Query(ctx, func(tx *stm.Tx) []mempool.Entry[any] {
		return slices.DeleteFunc(slices.Clone(entries), func(e mempool.Entry[any]) bool { return pr.pool.Status(tx, e.ID).Stage != mempool.Pending })
	})
	if err != nil || len(pending) == 0 {
		return 0, err
	}
	// Each part is tried at the newest tip. The chain may release an older state during a long audit, and
	// a failed read would stop the node.
	var rejected []mempool.Rejection
	for part := range slices.Chunk(pending, auditCount) {
		refused, err := pr.screenAtTip(ctx, part)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return 0, err
		}
		rejected = append(rejected, refused...)
	}
	if len(rejected) == 0 {
		return 0, nil
	}
	return len(rejected), pr.settle(ctx, execution.Draft{Err: rejected[0].Err, Rejected: rejected})
}

// screenAtTip returns the entries that fail alone in the next block. If none does, it evicts those that the
// ledger leaves out.
func (pr *proposer) screenAtTip(ctx context.Context, pending []mempool.Entry[any]) ([]mempool.Rejection, error) {
	b, err := stm.Query(ctx, pr.nextBuilder)
	if err != nil {
		return nil, err
	}
	if _, err := b.Try(); err != nil {
		pr.noteSound(ctx, b, pending[0])
		return nil, pr.settle(ctx, execution.Draft{Err: b.Local}) // a refusal would say nothing about a transaction
	}
	switch rejected := b.Refused(pending); {
	case b.Local != nil:
		return nil, pr.settle(ctx, execution.Draft{Err: b.Local})
	case len(rejected) > 0:
		return rejected, nil
	}
	if pr.cfg.Engine.Idle > 0 { // only then does the diagnoser ask
		omitted := map[chain.Hash]bool{}
		for _, e := range b.OmittedAlone(pending) {
			omitted[e.ID] = true
		}
		if i := slices.IndexFunc(pending, func(e mempool.Entry[any]) bool { return !omitted[e.ID] }); i >= 0 {
			pr.noteSound(ctx, b, pending[i])
		}
	}
	return nil, pr.evictOmitted(ctx, b, pending)
}

// soundTx is a transaction in which an audit has found no fault, and the tip on which it was tried.
type soundTx struct {
	id  chain.Hash
	tip chain.Tip
}

func (pr *proposer) noteSound(ctx context.Context, b *execution.Builder, e mempool.Entry[any]) {
	pr.sound.Store(ctx, soundTx{e.ID, b.On.Tip})
}

// owesBlock reports whether a transaction is pending that has passed an audit at the tip. Being pending proves
// less: the block makers may have rejected it long before this node's audit does.
func (pr *proposer) owesBlock(tx *stm.Tx) bool {
	sound := pr.sound.Get(tx)
	return sound.tip == pr.view.Tip(tx) && pr.pool.Status(tx, sound.id).Stage == mempool.Pending
}
