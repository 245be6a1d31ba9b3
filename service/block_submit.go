package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

func (o *blockOrderer) itemLifetime(size int) time.Duration {
	return longestAttempt(o.config.Timeout, size)
}

// decide makes a new item, and returns the result of its first application.
func (o *blockOrderer) decide(ctx context.Context, kind byte, body []byte) ([]byte, error) {
	return o.decideAfter(ctx, clockItem{}, o.ownItem(ctx, kind, body))
}

func (o *blockOrderer) ownItem(ctx context.Context, kind byte, body []byte) *item {
	return newItem(slices.Concat([]byte{kind}, nonce(ctx), body), o.self, env.Now(ctx).Add(o.itemLifetime(len(body))))
}

func (o *blockOrderer) decideAfter(ctx context.Context, clock clockItem, item *item) ([]byte, error) {
	item.outcome = stm.NewVar[*proposalOutcome](nil)
	ended := func(tx *stm.Tx) error {
		if o.sender.stopped.Get(tx) {
			return unavailable("%s has stopped", o.self)
		}
		return cmp.Or(o.standing(tx), o.disowned(tx, ErrNotMember))
	}
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		o.offerClock(tx, clock)
		if err := ended(tx); err != nil || o.members(tx) != nil && o.pending.add(tx, item) {
			return err
		}
		return stm.ErrRetry
	})
	if err != nil {
		return nil, err
	}
	defer update(ctx, func(tx *stm.Tx) { o.pending.remove(tx, item.hash) })
	result, err := stm.Atomically(ctx, func(tx *stm.Tx) ([]byte, error) {
		if outcome := item.outcome.Get(tx); outcome != nil {
			return outcome.result, outcome.err
		}
		return nil, cmp.Or(ended(tx), stm.ErrRetry)
	})
	return result, marked(err, ErrUncertain)
}

// decideShared is decide for an item that all replicas make from the client's nonce, so that it is
// ordered once. The item outlives the call, for the host's request timeouts.
func (o *blockOrderer) decideShared(ctx context.Context, clock clockItem, kind byte, shared, body []byte, read func(context.Context) ([]byte, error)) ([]byte, error) {
	if len(shared) != nonceBytes {
		return nil, fmt.Errorf("%w: a nonce of %d bytes instead of %d", ErrInvalid, len(shared), nonceBytes)
	}
	if clock.item != nil {
		clock.origin = clientOrigin // the proposer has its own
	}
	outcome := stm.NewVar[*proposalOutcome](nil)
	first := clientOrigin
	if b, _ := session.DecodeBatch(body); b.Admitted && b.Keyed && peek(ctx, o.admission.mixed) {
		first = o.self // the proposer's item may have another retention
	}
	for origin, added := first, false; !added; origin, shared = o.self, nonce(ctx) { // it came too late, and gets an item of its own
		i := newItem(slices.Concat([]byte{kind}, shared, body), origin, env.Now(ctx).Add(o.itemLifetime(len(body))))
		i.outcome, i.read, i.clock = outcome, read, clock.item
		var err error
		if added, err = stm.Query(ctx, func(tx *stm.Tx) bool { o.offerClock(tx, clock); return o.pending.adopt(tx, i) }); err != nil {
			return nil, err
		}
	}
	result, err := stm.Atomically(ctx, func(tx *stm.Tx) ([]byte, error) {
		if done := outcome.Get(tx); done != nil {
			return done.result, done.err
		}
		return nil, cmp.Or(o.standing(tx), stm.ErrRetry)
	})
	return result, marked(err, ErrUncertain)
}

func (o *blockOrderer) advancesClock(tx *stm.Tx, stamp uint64) bool {
	known := o.applier.time.last.Get(tx).stamp
	if last := o.clockOffer.Get(tx); last.stamp > known && last.origin == o.self && o.pending.find(tx, last.hash) != nil {
		known = last.stamp
	}
	return stamp > known+uint64(o.config.Timeout/2)
}

// offerClock is called in the transaction that adds the batch, so that one block takes both items.
func (o *blockOrderer) offerClock(tx *stm.Tx, c clockItem) {
	if c.item != nil && o.advancesClock(tx, c.stamp) && o.pending.add(tx, c.item) {
		o.clockOffer.Set(tx, c)
	}
}

// offerTo sends this replica's items to a voter, so that any proposer has them.
func (o *blockOrderer) offerTo(ctx context.Context, voter ID) error {
	for sent := uint64(0); ctx.Err() == nil; {
		var items []*item
		var next uint64
		err := await(ctx, func(tx *stm.Tx) bool {
			items, next = o.pending.gather(tx, sent, payloadBytesMax, func(i *item) bool { return i.origin == o.self })
			return len(items) > 0
		})
		if err != nil {
			return err
		}
		payload := joinItems(items)
		if _, err := o.ask(ctx, voter, wire.Request{Op: wire.Offer, Within: o.itemLifetime(len(payload)), Body: payload}); err == nil {
			sent = next
		} else {
			sent = 0                                // it may have restarted
			_ = env.Sleep(ctx, o.config.Timeout/10) // the loop checks ctx
		}
	}
	return ctx.Err()
}

// receive takes the items that another member offers or forwards.
func (o *blockOrderer) receive(ctx context.Context, from ID, payload []byte) error {
	readOnly := peek(ctx, func(tx *stm.Tx) bool { return o.readOnly(tx, from) })
	return o.pending.receive(ctx, from, readOnly, payload, o.itemLifetime(len(payload)))
}
