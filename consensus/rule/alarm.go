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
	at     int64           // in the module's time; 0: never set
	number int64           // counts the settings
	rang   *stm.Var[int64] // the highest number that has rung
	spent  bool            // it has rung, possibly before at: the clock can be set back
	stop   func()
}

func (a *alarm) rung(tx *stm.Tx) bool { return a.at != 0 && a.rang.Get(tx) == a.number }

// ring records that a setting has expired. One that was replaced may ring after its successor.
func (a *alarm) ring(ctx context.Context, number int64) {
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { // cannot fail: it never waits
		a.rang.Set(tx, max(a.rang.Get(tx), number))
		return nil
	})
}

// wind sets the alarm, unless it rings early enough as it is.
func (m *module) wind(ctx context.Context) {
	now, a := m.tx.now, &m.alarm
	due := m.space.due(now)
	if !a.spent && a.at > now && a.at <= due {
		return
	}
	if a.at, a.spent = 0, false; due == 0 {
		return
	}
	m.unwind()
	elapsed := env.Now(ctx).Sub(m.birth) // later than m.tx.now if the store or Out delayed the last turn
	limited, cancel := env.WithTimeout(ctx, time.Duration(due)-elapsed)
	number := a.number + 1
	stop := env.AfterFunc(limited, func() { a.ring(ctx, number) })
	a.at, a.number, a.stop = due, number, func() { stop(); cancel() }
}

func (m *module) unwind() {
	if m.alarm.stop != nil {
		m.alarm.stop()
		m.alarm.stop = nil
	}
}
