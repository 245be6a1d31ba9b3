package service

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/stm"
)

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
	err := awaitFor(ctx, o.config.Timeout, func(tx *stm.Tx) bool { return o.provableTime(tx) > 0 }) // after a start, the first pings
	if err == nil && peek(ctx, o.clockIsStale) {                                                    // a faulty proposer could leave out the item, or put it after the batch
		err = withCertainty(o.barrier(ctx, longestAttempt(o.config.Timeout, 0)), false)
	}
	if err != nil || !peek(ctx, func(tx *stm.Tx) bool { return o.advancesClock(tx, o.provableTime(tx)) }) {
		return clockItem{}, err
	}
	body, stamp := o.clockEvidence(ctx)
	return clockItem{o.ownItem(ctx, barrierItem, body), stamp}, nil
}

// barrierBody returns the body of a barrier's item, which refreshes the agreed time if that is stale.
func (o *blockOrderer) barrierBody(ctx context.Context) (body []byte) {
	if peek(ctx, o.clockIsStale) {
		body, _ = o.clockEvidence(ctx)
	}
	return body
}

// clockIsStale reports whether the agreed time is older than it gets while commands flow. That limit grows
// with the median round trip, which faulty voters cannot raise.
func (o *blockOrderer) clockIsStale(tx *stm.Tx) bool {
	var trips []time.Duration
	for _, id := range o.view.voters(tx) {
		trips = append(trips, o.probes.Get(tx)[id].took)
	}
	if len(trips) == 0 || !o.traits.Byzantine || !o.applier.active.Get(tx).sparse() {
		return false
	}
	slices.Sort(trips)
	usualLag := 2*o.config.Timeout + 20*trips[len(trips)/2]
	return o.provableTime(tx) > o.applier.time.last.Get(tx).stamp+uint64(usualLag)
}

// provableTime returns the time that clockEvidence would prove, or 0. It signs nothing.
func (o *blockOrderer) provableTime(tx *stm.Tx) uint64 {
	e, witnesses := o.latestStatements(tx, statement{author: o.self, stamp: o.announcedTime(tx), signature: []byte{0}})
	return e.stamp(witnesses)
}

// clockEvidence returns encoded evidence, and the time that it proves.
func (o *blockOrderer) clockEvidence(ctx context.Context) (body []byte, stamp uint64) {
	own := o.announce(ctx).statement
	update(ctx, func(tx *stm.Tx) {
		e, witnesses := o.latestStatements(tx, own)
		body, stamp = e.encode(), e.stamp(witnesses)
	})
	return body, stamp
}

// latestStatements returns the voters' latest statements, and how many it takes to include a correct one.
func (o *blockOrderer) latestStatements(tx *stm.Tx, own statement) (_ evidence, witnesses int) {
	var heard []announcement
	voters := votersOf(o.members(tx))
	for _, m := range voters {
		if last, current := o.announced(tx, m.ID); current && m.ID != o.self {
			heard = append(heard, last)
		}
	}
	e := newEvidence(level{}, append(heard, announcement{statement: own}), voters)
	witnesses = o.witnesses(len(voters))
	e.statements = e.statements[:min(len(e.statements), witnesses)]
	return e, witnesses
}
