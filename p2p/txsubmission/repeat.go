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
// behind, or dropped it since, and the protocol has no message by which it could say so.
type repeater struct {
	interval time.Duration // zero: nothing is repeated
	due      time.Time     // of the next look at the source; zero if none is planned
	mark     uint64        // tickets up to this one had been announced when due was set
	sweeping bool
	cursor   uint64 // the last ticket that the sweep has passed
}

// step returns the next state and up to most ids to repeat, of the tickets up to announced.
func (r repeater) step(tx *stm.Tx, src Source, announced uint64, most int) (repeater, []Announced) {
	if !r.due.IsZero() && env.Reached(tx, r.due) {
		if oldest, _, _, ok := src.After(tx, 0); ok && oldest <= r.mark {
			r = repeater{interval: min(2*r.interval, repeatMax), sweeping: true}
		} else {
			r = repeater{interval: repeatMin, mark: r.mark}
		}
	}
	var ids []Announced
	for r.sweeping && len(ids) < most {
		ticket, id, bytes, ok := src.After(tx, r.cursor)
		r.cursor, r.sweeping = ticket, ok && ticket <= announced
		if r.sweeping && bytes > 0 && bytes <= TxBytesMax {
			ids = append(ids, Announced{ID: id, Bytes: uint32(bytes)})
		}
	}
	return r, ids
}

// plan schedules the next look if something was announced since the last, so an idle session has
// no timer.
func (r repeater) plan(tx *stm.Tx, announced uint64) repeater {
	if r.interval > 0 && r.due.IsZero() && !r.sweeping && announced > r.mark {
		r.due, r.mark = env.Time(tx).Add(r.interval), announced
	}
	return r
}
