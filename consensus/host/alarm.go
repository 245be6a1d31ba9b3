package host

import (
	"context"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// alarm wakes the host for a deadline that is nearly always put off. It may ring early, and is then
// set again. Unlike env.Reached, it does not cost a timer each time the host waits.
type alarm struct{ at *stm.Var[time.Time] } // zero once it has rung

func newAlarm(label string) alarm { return alarm{stm.NewVar(time.Time{}).Label(label)} }

func (a alarm) run(ctx context.Context) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(!a.rung(tx) && env.Reached(tx, a.at.Get(tx)))
			a.at.Set(tx, time.Time{})
			return nil
		})
		if err != nil {
			return err
		}
	}
}

func (a alarm) rung(tx *stm.Tx) bool { return a.at.Get(tx).IsZero() }

// ringBy makes the alarm ring at the deadline or earlier.
func (a alarm) ringBy(tx *stm.Tx, deadline time.Time) {
	if a.rung(tx) || deadline.Before(a.at.Get(tx)) {
		a.at.Set(tx, deadline)
	}
}

// stallTimer says when a replica that decides nothing sends its facts again: the transport may have lost
// them, or a peer may have been too far behind to keep them. The interval is capped, so the time to
// recover does not depend on how long an outage lasted.
type stallTimer struct {
	window *gate.Window
	pace   consensus.Pacemaker
	delays *delays

	at    time.Time
	count uint // of expiries since the last progress
}

const stallDoublingsMax = 2

func (t *stallTimer) schedule(now time.Time) {
	interval := 3 * min(max(t.pace.Timeout(t.window.Round()), time.Millisecond), 24*time.Hour)
	interval += 3 * t.delays.extension()
	t.at = now.Add(interval << min(t.count, stallDoublingsMax))
}

// reset is called on progress.
func (t *stallTimer) reset(now time.Time) {
	t.count = 0
	t.schedule(now)
}

// expire reports whether the time has come, and if so begins the next interval.
func (t *stallTimer) expire(now time.Time) bool {
	if now.Before(t.at) {
		return false
	}
	t.count++
	t.schedule(now)
	return true
}
