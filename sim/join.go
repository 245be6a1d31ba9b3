package sim

// joinHandle is what a join keeps of its task. A scope holds the joins of all its tasks until it ends, and one
// that serves requests may never end. So an ended task is let go, unless observers or a record will name it.
type joinHandle struct {
	id   uint64
	task *Task
}

// joinFor returns the function that waits for the end of t.
func (e *engine) joinFor(t *Task) func() {
	h := &joinHandle{t.id, t}
	if e.book == nil && e.step == nil {
		t.handle = h
	}
	return func() { e.join(h) }
}

func (e *engine) join(h *joinHandle) {
	e.Point()
	t := h.task
	if t != nil && !t.done {
		me := e.cur
		me.joins = t
		e.noteSite(me)
		t.joiners = append(t.joiners, me)
		e.unready(me)
		e.book.await(t)
		e.yield(me)
		me.joins = nil
	}
	e.hash.mix(tagJoin, h.id)
	e.book.join(t)
	if e.step != nil {
		e.step.Joined = append(e.step.Joined, t)
	}
}
