package rule

import (
	"math"
	"time"
)

// Timer is a deadline that rules set and guards ask. It is unarmed at first and after a crash. In exploration it is
// unarmed, running or expired, and durations are ignored: a running timer may expire before any later step, or
// never. So a protocol whose safety depends on a clock is found out.
type Timer struct {
	mark
	at, old int64       // nanoseconds of the module's time; 0: unarmed
	model   *timerModel // nil in production
}

// Timer declares a timer.
func (s *Space) Timer(name string) *Timer {
	t := new(Timer)
	s.add(t, name, volatile)
	s.timers = append(s.timers, t)
	if s.vec != nil {
		t.inVector(s.vec)
	}
	return t
}

// Arm sets the timer to expire when d has passed, in place of what it was set to.
func (t *Timer) Arm(tx *Tx, d time.Duration) {
	t.set(tx, max(tx.now+min(int64(max(d, 0)), math.MaxInt64-tx.now), 1))
	if t.model != nil && d > 0 {
		t.model.duration = float64(d)
		t.model.arming++
		t.setPhase(running)
	} else if t.model != nil {
		t.setPhase(expired)
	}
}

// ArmAs sets the timer to expire when another does, and to be unarmed if that is.
func (t *Timer) ArmAs(tx *Tx, other *Timer) {
	tx.reads |= other.bit
	switch {
	case t.model == nil:
		t.set(tx, other.at)
	case !other.Armed(tx):
		t.Stop(tx)
	case other.Expired(tx):
		t.Arm(tx, 0)
	default:
		t.Arm(tx, 1)
	}
}

// Stop makes the timer unarmed.
func (t *Timer) Stop(tx *Tx) {
	t.set(tx, 0)
	if t.model != nil {
		t.setPhase(unarmed)
	}
}

func (t *Timer) set(tx *Tx, at int64) {
	tx.armed = true
	if t.touch(tx, t) {
		t.old = t.at
	}
	t.at = at
}

// Armed reports whether the timer is set, expired or not.
func (t *Timer) Armed(tx *Tx) bool {
	tx.reads |= t.bit
	if t.model != nil {
		return t.in(tx, running|expired)
	}
	return t.at != 0
}

// Expired reports whether the timer was armed and its time has come.
func (t *Timer) Expired(tx *Tx) bool {
	tx.reads |= t.bit
	if t.model != nil {
		return t.in(tx, expired)
	}
	over := t.at != 0 && tx.now >= t.at
	if over && tx.probe != nil {
		tx.probe.expired = t.name
	}
	return over
}

// due is the earliest instant after now at which a timer expires; 0 if there is none.
func (s *Space) due(now int64) int64 {
	next := int64(0)
	for _, t := range s.timers {
		if t.at > now && (next == 0 || t.at < next) {
			next = t.at
		}
	}
	return next
}

// passed is the mask of timers that expired in (from, to].
func (s *Space) passed(from, to int64) (bits uint64) {
	for _, t := range s.timers {
		if t.at > from && t.at <= to {
			bits |= t.bit
		}
	}
	return bits
}

func (t *Timer) undo()  { t.at = t.old }
func (t *Timer) clean() { t.dirty = false }
