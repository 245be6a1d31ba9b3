package loadcache

import (
	"cmp"
	"time"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// waiter is a caller that waits for the load of another.
type waiter struct {
	deadline time.Time // zero if it has none
	arrival  uint64
	chosen   *stm.Var[bool] // to take over the load
	asker    *execution     // nil unless the caller is itself a load
}

// waiters is an immutable set, sorted by who is most likely to finish a load. Under steady requests
// with equal timeouts the oldest waiter is always about to give up, so it must not be the successor.
type waiters struct {
	sorted   persist.Sorted[*waiter, struct{}]
	arrivals uint64
}

func noWaiters() waiters { return waiters{sorted: persist.NewSorted[*waiter, struct{}](mostTimeFirst)} }

// mostTimeFirst sorts by deadline, latest first, and then by arrival, newest first: a caller without
// a deadline may serve a client that disconnects after a fixed time.
func mostTimeFirst(a, b *waiter) int {
	byDeadline := b.deadline.Compare(a.deadline)
	if a.deadline.IsZero() != b.deadline.IsZero() {
		byDeadline = -byDeadline
	}
	return cmp.Or(byDeadline, cmp.Compare(b.arrival, a.arrival))
}

func (s waiters) with(deadline time.Time, asker *execution) (waiters, *waiter) {
	w := &waiter{deadline, s.arrivals, stm.NewVar(false), asker}
	return waiters{s.sorted.Set(w, struct{}{}), s.arrivals + 1}, w
}

func (s waiters) without(w *waiter) waiters { return waiters{s.sorted.Delete(w), s.arrivals} }

// successor returns the waiter that should take over a load, or nil if nobody waits.
func (s waiters) successor() *waiter {
	for w := range s.sorted.All() {
		return w
	}
	return nil
}
