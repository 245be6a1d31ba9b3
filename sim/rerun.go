package sim

// Reruns aborts and reruns transaction bodies where production could: when another task has
// changed what the body reads since its own task became runnable. This exposes bodies with side
// effects. The steps and the hash of a correct program stay the same.
func Reruns() Option { return func(e *engine) { e.reruns.writtenAt = map[uint32]int{} } }

// reruns tracks the writes that could have overlapped the current step in production.
type reruns struct {
	writtenAt map[uint32]int // step of each Var's last write; nil without Reruns
	lastWrite int
	since     int // the step after which the running task became runnable
	ids       int // Task.ids before the attempt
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
	return e.reruns.lastWrite > e.reruns.since && !e.cur.beside
}

// Overwritten implements seam.Conflicts.
func (e *engine) Overwritten(id uint32) bool { return e.reruns.writtenAt[id] > e.reruns.since }

// Aborted implements seam.Conflicts.
func (e *engine) Aborted() {
	e.cur.ids = e.reruns.ids // ids of new Vars must not depend on the schedule
	e.reruns.since = e.steps
	if e.book != nil {
		e.book.now().Rerun = true
	}
}
