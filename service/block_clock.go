package service

import (
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// blockClock is what a member knows of the agreed time.
type blockClock struct {
	agreed  *stm.Var[uint64]
	offered *stm.Var[clockItem] // this member's last
}

// clockItem is an item with evidence of a time. Its zero value stands for none.
type clockItem struct {
	*item
	stamp uint64
}

// recentClock returns the item that must precede a batch so that the agreed time is recent.
func (o *blockOrderer) recentClock(ctx context.Context) (clockItem, error) {
	if !o.applier.active.Load(ctx).sparse() {
		return clockItem{}, nil
	}
	voters := votersOf(peek(ctx, o.members))
	witnesses := o.witnesses(len(voters))
	heard := func(tx *stm.Tx) (all []announcement) {
		for _, m := range voters {
			if last, current := o.announced(tx, m.ID); current && m.ID != o.self {
				all = append(all, last)
			}
		}
		return all
	}
	unsigned := announcement{statement: statement{author: o.self, stamp: stampOf(env.Now(ctx)), signature: []byte{0}}}
	provable := func(tx *stm.Tx) uint64 {
		return newEvidence(level{}, append(heard(tx), unsigned), voters).stamp(witnesses)
	}
	err := awaitFor(ctx, o.config.Timeout, func(tx *stm.Tx) bool { return provable(tx) > 0 }) // after a start, the first pings
	if err != nil || !peek(ctx, func(tx *stm.Tx) bool { return o.advancesClock(tx, provable(tx)) }) {
		return clockItem{}, err
	}
	e := newEvidence(level{}, append(peek(ctx, heard), o.announce(ctx)), voters)
	e.statements = e.statements[:min(len(e.statements), witnesses)]
	return clockItem{o.ownItem(ctx, barrierItem, e.encode()), e.stamp(witnesses)}, nil
}

func (o *blockOrderer) advancesClock(tx *stm.Tx, stamp uint64) bool {
	known := o.clock.agreed.Get(tx)
	if last := o.clock.offered.Get(tx); last.stamp > known && last.origin == o.self && o.pending.find(tx, last.hash) != nil {
		known = last.stamp
	}
	return stamp > known+uint64(o.config.Timeout/2)
}

// offerClock is called in the transaction that adds the batch, so that one block takes both items.
func (o *blockOrderer) offerClock(tx *stm.Tx, c clockItem) {
	if c.item != nil && o.advancesClock(tx, c.stamp) && o.pending.add(tx, c.item) {
		o.clock.offered.Set(tx, c)
	}
}
