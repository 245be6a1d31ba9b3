package service

import (
	"math"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// agreedClock tells other tasks the agreed time, and keeps that running while it is ahead of the clocks. It
// never decreases, so a moment in which most clocks were wrong would otherwise freeze it for years.
type agreedClock struct {
	last  *stm.Var[agreedTime]
	slack time.Duration // by which a stamp usually ages until it is applied
}

// agreedTime is the time of the last commit, and an earlier one from which this member extrapolates.
type agreedTime struct {
	stamp   uint64
	base    uint64
	learned time.Time // when this member applied base
	ahead   bool      // of this member's clock, at the last commit
}

// observe notes a committed time. It keeps its base, or each commit would lose the time that it took. But it
// follows a member that extrapolates from a later start, or the time would leap when this one takes over.
func (c agreedClock) observe(tx *stm.Tx, stamp uint64) {
	t, now := c.last.Get(tx), env.Time(tx)
	if expected := t.running(now); stamp >= expected || expected-stamp > uint64(c.slack) {
		t.base, t.learned = stamp, now
	}
	t.stamp = stamp
	t.ahead = stamp > stampOf(now.Add(c.slack))
	c.last.Set(tx, t)
}

// running extrapolates a little slower than the monotonic clock, so that the clocks catch up. It returns 0
// if there is no agreed time.
func (t agreedTime) running(now time.Time) uint64 {
	if t.base == 0 {
		return 0
	}
	elapsed := uint64(max(now.Sub(t.learned), 0))
	return min(t.base+elapsed-elapsed/64, math.MaxInt64)
}

// next returns a clock's stamp, or the running time if the agreed time is ahead of that.
func (t agreedTime) next(now time.Time, stamp uint64) uint64 {
	if t.stamp <= stamp && !t.ahead {
		return stamp
	}
	return max(stamp, t.running(now))
}
