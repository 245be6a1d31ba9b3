package rule

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// alarm wakes a module for its timers. Protocols put most timers off before they expire, so an alarm that was set stays as it is, and is set for
// what is due then once it has rung: a turn costs no timer of the machine's.
type alarm struct {
	at   int64           // in the module's time; 0: never set
	rang *stm.Var[int64] // the last one that did
	stop func()
}

func (a *alarm) rung(tx *stm.Tx) bool { return a.at != 0 && a.rang.Get(tx) == a.at }

// wind sets the alarm, unless it rings early enough as it is.
func (m *Module[P]) wind(ctx context.Context) {
	now, a := m.tx.now, &m.alarm
	due := m.space.due(now)
	if a.at > now && a.at <= due {
		return
	}
	if a.at = 0; due == 0 {
		return
	}
	m.unwind()
	elapsed := env.Now(ctx).Sub(m.birth) // more than now if the store or Out has held up the last turn
	limited, cancel := env.WithTimeout(ctx, time.Duration(due)-elapsed)
	stop := env.AfterFunc(limited, func() {
		_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { a.rang.Set(tx, due); return nil }) // cannot fail: it never waits
	})
	a.at, a.stop = due, func() { stop(); cancel() }
}

func (m *Module[P]) unwind() {
	if m.alarm.stop != nil {
		m.alarm.stop()
		m.alarm.stop = nil
	}
}
