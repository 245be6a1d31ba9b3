package sim

import (
	"time"
	"unsafe"
)

// UseMonotonicClock gives the readings of the named machine's clock a monotonic part, which StepClock
// leaves alone.
func (e *engine) UseMonotonicClock(name string) { e.adjust(name).monotonic = true }

// monotonicMachine returns the machine of the running task if it has a monotonic clock, or nil.
func (e *engine) monotonicMachine() *machine {
	if e.cur == nil || e.cur.life == nil || !e.cur.life.monotonic {
		return nil
	}
	return e.cur.life.machine
}

// clock returns the reading of the running task's clock.
func (e *engine) clock() time.Time {
	local := e.local(e.now)
	if m := e.monotonicMachine(); m != nil {
		return withMonotonic(atTime(local), local-m.stepped)
	}
	return atTime(local)
}

// Stepped returns by how much the running task's wall clock has moved against its monotonic clock.
func (e *engine) Stepped() time.Duration {
	if m := e.monotonicMachine(); m != nil {
		return m.stepped
	}
	return 0
}

// dueAt returns the virtual time at which the running task's clock reaches t, if it is not set meanwhile.
func (e *engine) dueAt(t time.Time) time.Duration {
	if e.monotonicMachine() != nil && t != t.Round(0) { // Round removes a monotonic part
		t = atTime(e.local(e.now)).Add(t.Sub(e.clock()))
	}
	return e.truth(sinceEpoch(t))
}

// withMonotonic returns t with a monotonic reading. Only time.Now can make such a value, so this relies
// on the layout that package time documents in its source. A test fails if that changes.
func withMonotonic(t time.Time, reading time.Duration) time.Time {
	const hasMonotonic, nanosecondBits, year1885 = 1 << 63, 30, -2682288000
	seconds := t.Unix() - year1885
	if seconds < 0 || seconds >= 1<<33 { // as with a real clock, from the year 2157 on
		return t
	}
	fields := (*struct {
		wall uint64
		ext  int64
	})(unsafe.Pointer(&t))
	fields.wall, fields.ext = hasMonotonic|uint64(seconds)<<nanosecondBits|uint64(t.Nanosecond()), int64(reading)
	return t
}
