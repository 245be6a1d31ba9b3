package stm

import (
	"context"
	"time"
)

// miss is a Cond that a run found false, and the part of the read set that its predicate added.
type miss struct {
	cond     *Cond
	from, to int
}

// condWaiter ties a wait to one Cond.
type condWaiter struct {
	cond       *Cond
	wait       *wait
	queued     bool // false for a waiter that was alone: it is cheaper to watch the Vars itself
	owner      bool // see condState; guarded by the Cond's mu until dequeue has returned
	prev, next *condWaiter
}

// delegated replaces the version of a read whose Var a Cond watches on the transaction's behalf.
const delegated = lockBit

// missed records that the predicate of c, whose reads start at from, was false. It records nothing
// unless the result is that of the committed state and every read has an entry of its own.
func (tx *Tx) missed(c *Cond, from int) {
	if tx.mode != running && tx.mode != contended || len(tx.ws) > 0 || len(tx.rs) == from || tx.mayCompactReads() {
		return
	}
	if alarm := tx.alarm; !alarm.IsZero() { // find out whether the predicate has an instant
		tx.alarm = time.Time{}
		c.holds(tx)
		timed := !tx.alarm.IsZero()
		tx.alarm = alarm
		if timed {
			return
		}
	}
	tx.used = true
	tx.misses = append(tx.misses, miss{c, from, len(tx.rs)})
}

func (tx *Tx) forgetMisses() {
	clear(tx.misses)
	tx.misses = tx.misses[:0]
}

// delegate chooses the queues that w will join, and marks their reads. It comes before take.
func (w *wait) delegate(tx *Tx) {
	if tx.mayCompactReads() {
		return
	}
	alone := true
	for _, m := range tx.misses {
		queued := m.cond.waiters.Load() > 0
		alone = alone && !queued
		w.conds = append(w.conds, condWaiter{cond: m.cond, wait: w, queued: queued})
		for i := m.from; queued && i < m.to; i++ {
			tx.rs[i].l = delegated
		}
	}
	if alone {
		return
	}
	// take keeps the first read of each Var, so the reads outside the predicates go first.
	n := 0
	for i := range tx.rs {
		if tx.rs[i].l != delegated {
			tx.rs[n], tx.rs[i] = tx.rs[i], tx.rs[n]
			n++
		}
	}
}

// blockOnConds is the second half of block for a wait with Conds.
func (w *wait) blockOnConds(ctx context.Context) (*Tx, error) {
	defer w.rest()
	defer w.abandonConds()
	w.joinConds(time.Time{})
	w.suspend()
	w.unregister()
	w.leaveConds()
	if err := ended(ctx); err != nil {
		return nil, err
	}
	return w.passConds((*Tx)(nil).back()), nil
}

func (w *wait) joinConds(now time.Time) {
	for i := range w.conds {
		m := &w.conds[i]
		m.cond.waiters.Add(1)
		if m.queued {
			m.cond.enqueue(m, now)
		}
	}
}

// leaveConds undoes joinConds. It must be followed by passConds or abandonConds.
func (w *wait) leaveConds() {
	for i := range w.conds {
		m := &w.conds[i]
		m.cond.waiters.Add(-1)
		if m.queued {
			m.cond.dequeue(m)
		}
	}
}

// passConds gives the Conds that w owns to tx, and returns tx. The next waiter is considered when
// tx is released, by which time it has used the condition up or never will.
func (w *wait) passConds(tx *Tx) *Tx {
	for i := range w.conds {
		if m := &w.conds[i]; m.owner {
			m.owner = false
			tx.used, tx.owns = true, append(tx.owns, m.cond)
		}
	}
	return tx
}

// abandonConds passes on the wake-ups of a transaction that will not run again.
func (w *wait) abandonConds() {
	for i := range w.conds {
		if m := &w.conds[i]; m.owner {
			m.owner = false
			m.cond.wakeNext()
		}
	}
}

// relayConds ends tx's ownership of the Conds that woke it.
func (tx *Tx) relayConds() {
	var now time.Time
	if tx.world != nil {
		now = tx.now
	}
	for _, c := range tx.owns {
		c.relay(now)
	}
	clear(tx.owns)
	tx.owns = tx.owns[:0]
}

// condWaking reports whether a queue that w is in may wake it without another write.
func (w *wait) condWaking() bool {
	for i := range w.conds {
		if m := &w.conds[i]; m.queued && m.cond.waking() {
			return true
		}
	}
	return false
}
