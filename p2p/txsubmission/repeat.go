package txsubmission

import (
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// The interval between repetitions doubles while transactions stay pending for all of it.
const (
	repeatMin = 10 * time.Second
	repeatMax = time.Minute
)

// repeater announces again what stays pending. The peer may have refused a transaction while it was
// behind, or dropped it since, and the protocol has no message by which it could say so. The same sweeps
// announce what muted routes have held back.
type repeater struct {
	interval time.Duration
	due      time.Time // of the next look at the source; zero if none is planned
	mark     uint64    // tickets up to this one had been announced when due was set
	sweeping bool
	cursor   uint64 // the last ticket that the sweep has passed
	end      uint64 // the last ticket of the sweep
	overdue  bool   // the sweep covers announcements that were held back

	held uint64    // the first ticket that was held back since the last sweep began, or 0
	turn time.Time // before which no sweep begins
}

// begin starts a sweep up to the ticket announced, if one is needed and it is the session's turn.
func (r repeater) begin(tx *stm.Tx, src Source, announced uint64) repeater {
	due := !r.due.IsZero() && env.Reached(tx, r.due)
	if r.sweeping || !due && r.held == 0 || !env.Reached(tx, r.turn) {
		return r
	}
	if r.overdue = r.held > 0; r.overdue {
		r.sweeping, r.cursor = true, r.held-1
	}
	if due {
		if oldest, _, _, ok := src.After(tx, 0); ok && oldest <= r.mark {
			r.interval, r.mark, r.sweeping, r.cursor = min(2*r.interval, repeatMax), 0, true, 0
		} else {
			r.interval = repeatMin
		}
		r.due = time.Time{}
	}
	r.held, r.end = 0, announced
	return r
}

// step passes up to most ids of the sweep to add, and returns the next state.
func (r repeater) step(tx *stm.Tx, src Source, most int, add func(ticket uint64, a Announced)) repeater {
	for r.sweeping && most > 0 {
		ticket, id, bytes, ok := src.After(tx, r.cursor)
		r.cursor, r.sweeping = ticket, ok && ticket <= r.end
		if r.sweeping && bytes > 0 && bytes <= TxBytesMax {
			add(ticket, Announced{ID: id, Bytes: uint32(bytes)})
			most--
		}
	}
	return r
}

// plan schedules the next look if something was announced since the last, so an idle session has
// no timer.
func (r repeater) plan(tx *stm.Tx, announced uint64) repeater {
	if r.due.IsZero() && !r.sweeping && announced > r.mark {
		r.due, r.mark = env.Time(tx).Add(r.interval), announced
	}
	return r
}
