package service

import (
	"cmp"
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
)

// passage is a batch's stay in the backlog.
type passage struct {
	began    time.Time
	budget   time.Duration
	commands int
	bytes    int64
	queued   int // its commands, and those that were ahead of them
}

// pass calls order, unless the batch does not fit the budget.
func (t throttle) pass(ctx context.Context, batch session.Batch, budget time.Duration, order func() ([]byte, error)) ([]byte, error) {
	budget = t.stagger(ctx, len(batch.Commands), budget)
	var p passage
	var refusal error
	update(ctx, func(tx *stm.Tx) { p, refusal = t.enter(tx, batch, budget) })
	if refusal != nil {
		return nil, refusal
	}
	return t.complete(ctx, p, order)
}

// enter adds a batch to the backlog, or returns a forecast if it does not fit the budget. The transaction must
// commit either way, since refusals are counted.
func (t throttle) enter(tx *stm.Tx, batch session.Batch, budget time.Duration) (passage, error) {
	p := passage{began: env.Time(tx), budget: budget, commands: len(batch.Commands), bytes: storedBytes(batch.Commands)}
	if err := t.check(tx, p.commands, budget); err != nil {
		return p, err
	}
	b := t.backlog.Get(tx)
	if budget > 0 && b.idle(p.began, budget) {
		b.slowAt = time.Time{}
		b.slow = slowSpell{}
	}
	if b.commands == 0 {
		b.busySince = p.began
	}
	b.batches, b.commands, b.bytes = b.batches+1, b.commands+p.commands, b.bytes+p.bytes
	p.queued = b.commands + t.offered.Get(tx).pending
	t.backlog.Set(tx, b)
	return p, nil
}

// complete calls order for a batch that has entered, and then removes that from the backlog.
func (t throttle) complete(ctx context.Context, p passage, order func() ([]byte, error)) ([]byte, error) {
	outcome, err := order()
	update(ctx, func(tx *stm.Tx) { t.leave(tx, p, err == nil) })
	return outcome, err
}

func (t throttle) leave(tx *stm.Tx, p passage, answered bool) {
	b := t.backlog.Get(tx)
	b.remove(env.Time(tx), p, answered)
	t.backlog.Set(tx, b)
}

// remove ends a passage, and learns from its duration.
func (b *backlog) remove(now time.Time, p passage, answered bool) {
	took := now.Sub(p.began)
	b.learn(took, p.budget)
	b.noteLatency(now, took, p.budget, answered)
	if p.budget > 0 && p.queued > 1 && took >= p.budget/4 {
		b.slowAt = now
	}
	b.batches, b.commands, b.bytes = b.batches-1, b.commands-p.commands, b.bytes-p.bytes
	if answered {
		if p.queued == 1 { // the network may have become slower
			b.fastest += b.fastest / 4
		}
		b.answered, b.at, b.fastest = b.answered.with(sample{took, p.queued}), now, min(cmp.Or(b.fastest, took), took)
	}
}
