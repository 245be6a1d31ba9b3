package sim

import "github.com/synodkit/synod/internal/mutation"

// Reruns aborts and reruns transaction bodies where production could: when another task has
// changed what the body reads since its own task became runnable. This exposes bodies with side
// effects. The steps and the hash of a correct program stay the same.
//
// A body that changes a value which it has read from a Var panics with the line of the read. So does
// an append in place that overwrites what an overlapping transaction has committed.
// Large values are sampled. That check is off while [Races] is in effect.
func Reruns() Option {
	return func(e *engine) {
		e.reruns.writtenAt = map[uint32]int{}
		e.reruns.reads = mutation.NewSampling()
	}
}

// reruns tracks the writes that could have overlapped the current step in production.
type reruns struct {
	writtenAt map[uint32]int // step of each Var's last write; nil without Reruns
	lastWrite int
	since     int             // the step after which the running task became runnable
	ids       int             // Task.ids before the attempt
	reads     *mutation.Watch // nil without Reruns
}

func (r *reruns) wrote(ids []uint32, step int) {
	if r.writtenAt == nil {
		return
	}
	for _, id := range ids {
		r.writtenAt[id], r.lastWrite = step, step
	}
}

// forget bounds memory. It is called when time moves, after which no earlier write overlaps.
func (r *reruns) forget() {
	if len(r.writtenAt) > 1024 {
		r.writtenAt = map[uint32]int{}
	}
}

// Contended implements seam.Conflicts.
func (e *engine) Contended() bool {
	e.reruns.ids = e.cur.ids
	return e.overlaps()
}

// Overwritten implements seam.Conflicts.
func (e *engine) Overwritten(id uint32) bool {
	return e.overlaps() && e.reruns.writtenAt[id] > e.reruns.since
}

// overlaps reports whether any write could overlap the current step.
func (e *engine) overlaps() bool { return e.reruns.lastWrite > e.reruns.since && !e.cur.beside }

// ReadWatch returns what stm uses to find writes to the values that a body has read, or nil.
func (e *engine) ReadWatch() *mutation.Watch { return e.reruns.reads }

// Aborted implements seam.Conflicts.
func (e *engine) Aborted() {
	e.cur.ids = e.reruns.ids // ids of new Vars must not depend on the schedule
	e.reruns.since = e.steps
	if e.book != nil {
		e.book.now().Rerun = true
	}
}
