package mempool

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// Rejection names a pending transaction that no block can hold although Ledger.Check accepts it.
type Rejection struct {
	ID  chain.Hash
	Err error // the reason, which its [Status] will wrap
}

func (p *pool[S, X]) Reject(ctx context.Context, rejections ...Rejection) error {
	if slices.ContainsFunc(rejections, func(r Rejection) bool { return r.Err == nil }) {
		return errors.New("mempool: Rejection.Err is missing")
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if err := p.failed.Get(tx); err != nil {
			return err
		}
		queued := slices.Clip(p.rejections.Get(tx))
		for _, r := range rejections {
			if known := p.index.find(tx, r.ID); known != nil && known.stage == Pending {
				queued = append(queued, refusal[X]{known.item, r.Err})
			}
		}
		p.rejections.Set(tx, queued)
		return nil
	})
}

// takeRejections empties the queue that Reject fills.
func (p *pool[S, X]) takeRejections(tx *stm.Tx) []refusal[X] {
	queued := p.rejections.Get(tx)
	if len(queued) > 0 {
		p.rejections.Set(tx, nil)
	}
	return queued
}

// excludeRejected keeps rejected transactions out of the result of a move.
func (t *syncer[S, X]) excludeRejected(m *move[S, X]) {
	for _, r := range t.rejected {
		m.gone[r.item.id] = r.err
		m.parts = append(m.parts, r.item.traits.Parts...)
	}
}

// takeEvicted returns the journal entries that were rejected to make room, or that hold a spare place.
// No block comes for a rejected one, so its place must be free for another.
func (t *syncer[S, X]) takeEvicted() (out []*kept[X]) {
	for _, r := range t.rejected {
		if k := t.kept.aside[r.item.id]; k != nil && (isFull(r.err) || k.local.spare) {
			out = append(out, k)
			t.kept.remove(r.item.id)
		}
	}
	return out
}

// forgetRejected ends a move. Only the rejections of journal entries are needed again.
func (t *syncer[S, X]) forgetRejected() {
	t.rejected = slices.DeleteFunc(t.rejected, func(r refusal[X]) bool { return t.kept.aside[r.item.id] == nil })
}
