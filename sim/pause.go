package sim

import "github.com/synodkit/synod/sim/record"

// SetPaused suspends or resumes every task of the named machine's current incarnation. Its clock
// keeps running, so timers that expire meanwhile all fire when it resumes.
func (e *engine) SetPaused(name string, paused bool) {
	l := e.adjust(name).current
	if l == nil || l.dead || l.paused == paused {
		return
	}
	l.paused = paused
	e.hash.mix(tagPause, l.id)
	e.book.pause(l)
	for _, t := range l.suspended {
		e.release(t)
	}
	l.suspended = nil
}

// suspend takes t out of the ready set if its machine is paused, and reports whether it did. This
// happens in a step of t's own, because exploration requires that no task disables another.
func (e *engine) suspend(t *Task) bool {
	l := t.life
	if l == nil || !l.paused || l.dead {
		return false
	}
	l.suspended = append(l.suspended, t)
	e.hold(t, "its machine to resume")
	if e.step != nil {
		e.step.Blocked = true
	}
	return true
}

// hold keeps a runnable task from running until release.
func (e *engine) hold(t *Task, waitsFor string) {
	t.heldFor = waitsFor
	e.unready(t)
	e.book.note("waits for %s", waitsFor)
}

func (e *engine) release(t *Task) {
	t.heldFor = ""
	e.makeReady(t)
}

func (b *book) pause(l *life) {
	switch {
	case b == nil:
	case l.paused:
		b.note("pauses %s", l.name)
		b.begin(l, record.Fault{What: "paused", Nodes: []string{l.name}})
	default:
		b.note("resumes %s", l.name)
		b.end(l)
	}
}
