package stm

import (
	"runtime"
	"time"

	"github.com/synodkit/synod/internal/seam"
)

// When two goroutines hand values back and forth, the write that one of them waits for is usually
// the next thing that the other does. Yielding the processor once then costs a third of registering,
// parking and waking. But a yield is wasted if no write follows, and behind a busy goroutine it lasts
// a whole time slice, so it is tried only while it pays.

const (
	yieldSlow       = 100 * time.Microsecond // a longer yield has waited behind unrelated work
	yieldAmortized  = 100 * time.Nanosecond  // what slow yields may add to the average wait
	yieldBackoffMax = 1 << 10                // waits between yields that find no write
	yieldSkipMax    = 1 << 20                // waits after a slow yield
	yieldWarmUp     = 64                     // waits before the first yield
	yieldStreak     = 256                    // yields that must have paid for one slow yield to be ignored
	yieldsPerTiming = 4                      // yields per clock read during such a streak
)

// yieldPolicy decides whether a wait for a Cond begins with a yield.
type yieldPolicy struct {
	skip    int32 // waits that park at once
	backoff int32 // skip after the next wasted yield
	fast    int32 // yields that have paid since the last slow one

	since   time.Time // the start of the first yield that has not been timed, or the end of the last that has
	untimed int32     // yields since then
}

// due counts a wait and reports whether it should yield.
func (p *yieldPolicy) due() bool {
	if p.skip > 0 {
		p.skip--
		return false
	}
	return true
}

// timed counts a yield and reports whether to read the clock after it. While yields keep paying, several are timed
// together.
func (p *yieldPolicy) timed() bool {
	if p.untimed++; p.fast >= yieldStreak && p.untimed < yieldsPerTiming {
		return false
	}
	p.untimed = 0
	return true
}

// record takes the outcome of a yield.
func (p *yieldPolicy) record(changed bool, took time.Duration) {
	switch {
	case took > yieldSlow && p.fast >= yieldStreak: // an outlier, such as a garbage collection
		p.fast = 0
	case took > yieldSlow:
		p.skip, p.fast = int32(min(took/yieldAmortized, yieldSkipMax)), 0
	case changed:
		p.backoff, p.fast = p.backoff/2, min(p.fast+1, yieldStreak)
	default:
		p.skip, p.backoff = p.backoff, min(2*p.backoff+1, yieldBackoffMax)
	}
}

// changedAfterYield may yield the processor, and reports whether a Var that tx read has changed
// meanwhile. tx waits for one Cond. If others do too it does not yield, which would starve them.
func (tx *Tx) changedAfterYield() bool {
	c := tx.misses[0].cond
	if c.waiters.Load() > 0 || !c.yielding.CompareAndSwap(false, true) {
		return false
	}
	defer c.yielding.Store(false)
	if !c.yields.due() {
		return false
	}
	if c.yields.fast < yieldStreak { // otherwise the time since the last yield is a good enough bound
		c.yields.since = seam.Now(nil)
	}
	runtime.Gosched()
	changed := false
	for _, r := range tx.rs {
		changed = changed || (r.c.lock.Load()^r.l)&^(waitBit|serialBit|lockBit) != 0
	}
	var took time.Duration
	if c.yields.timed() {
		took = seam.Since(c.yields.since)
		c.yields.since = c.yields.since.Add(took)
	}
	c.yields.record(changed, took)
	return changed
}
