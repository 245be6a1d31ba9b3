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
func (k *evidenceKeeper) recentClock(ctx context.Context) (clockItem, error) {
	if !k.applier.active.Load(ctx).sparse() {
		return clockItem{}, nil
	}
	err := awaitFor(ctx, k.config.Timeout, func(tx *stm.Tx) bool { return k.provableTime(tx) > 0 }) // after a start, the first pings
	if err == nil && peek(ctx, k.clockIsStale) {                                                    // a faulty proposer could leave out the item, or put it after the batch
		err = withCertainty(k.barriers.wait(ctx, longestAttempt(k.config.Timeout, 0)), false)
	}
	if err != nil || !peek(ctx, func(tx *stm.Tx) bool { return k.submitter.advancesClock(tx, k.provableTime(tx)) }) {
		return clockItem{}, err
	}
	body, stamp := k.clockEvidence(ctx)
	return clockItem{k.submitter.ownItem(ctx, barrierItem, body), stamp}, nil
}

// barrierBody returns the body of a barrier's item, which refreshes the agreed time if that is stale.
func (k *evidenceKeeper) barrierBody(ctx context.Context) (body []byte) {
	if peek(ctx, k.clockIsStale) {
		body, _ = k.clockEvidence(ctx)
	}
	return body
}

// clockIsStale reports whether the agreed time is older than it gets while commands flow. That limit grows
// with the median round trip, which faulty voters cannot raise.
func (k *evidenceKeeper) clockIsStale(tx *stm.Tx) bool {
	var trips []time.Duration
	for _, id := range k.view.voters(tx) {
		trips = append(trips, k.view.lastProbe(tx, id).took)
	}
	if len(trips) == 0 || !k.traits.Byzantine || !k.applier.active.Get(tx).sparse() {
		return false
	}
	slices.Sort(trips)
	usualLag := 2*k.config.Timeout + 20*trips[len(trips)/2]
	return k.provableTime(tx) > k.applier.time.last.Get(tx).stamp+uint64(usualLag)
}

// provableTime returns the time that clockEvidence would prove, or 0. It signs nothing.
func (k *evidenceKeeper) provableTime(tx *stm.Tx) uint64 {
	e, witnesses := k.latestStatements(tx, statement{author: k.self, stamp: k.announcer.announcedTime(tx), signature: []byte{0}})
	return e.stamp(witnesses)
}

// clockEvidence returns encoded evidence, and the time that it proves.
func (k *evidenceKeeper) clockEvidence(ctx context.Context) (body []byte, stamp uint64) {
	own := k.announcer.announce(ctx).statement
	update(ctx, func(tx *stm.Tx) {
		e, witnesses := k.latestStatements(tx, own)
		body, stamp = e.encode(), e.stamp(witnesses)
	})
	return body, stamp
}

// latestStatements returns the voters' latest statements, and how many it takes to include a correct one.
func (k *evidenceKeeper) latestStatements(tx *stm.Tx, own statement) (_ evidence, witnesses int) {
	var heard []announcement
	voters := votersOf(k.view.members(tx))
	for _, m := range voters {
		if last, current := k.announcer.announced(tx, m.ID); current && m.ID != k.self {
			heard = append(heard, last)
		}
	}
	e := newEvidence(level{}, append(heard, announcement{statement: own}), voters)
	witnesses = k.witnesses(len(voters))
	e.statements = e.statements[:min(len(e.statements), witnesses)]
	return e, witnesses
}
