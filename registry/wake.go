package registry

import (
	"sync"
	"sync/atomic"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/internal/seam/waitlist"
)

// waker interrupts the transactions that are parked under one context when that context ends. They
// can then park on a condition variable, which is cheaper than a select on a new channel and Done.
type waker struct {
	waits   atomic.Int32      // before it was started
	watched *waitlist.Context // nil until it is started; guarded by the scope's mu, as is stop
	stop    func() bool
	running sync.WaitGroup
}

// wakerAfter is the number of waits under a context after which a waker is worth its own cost.
const wakerAfter = 64

// useWaker counts a wait of e, and gives e the waker of its context if there were enough.
func (e *entry) useWaker(m *more) {
	s := e.scope
	if e.kind != body && e.kind != task && e.kind != daemon || s.sim != nil {
		m.decided.Store(true)
		return
	}
	w, interrupt := &m.waker, m.waits.Interrupt
	if m.ctx == nil {
		w, interrupt = &s.waker, s.interruptAll
	}
	if w.waits.Load() < wakerAfter && w.waits.Add(1) < wakerAfter {
		return
	}
	ctx := e.under()
	_, limited := ctx.Deadline()
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.decided.Swap(true) || e.ended || s.ended {
		return
	}
	if w.watched == nil {
		w.watched = &waitlist.Context{Done: ctx.Done(), HasDeadline: limited}
		w.running.Add(1)
		w.stop = seam.AfterFunc(ctx, func() { defer w.running.Done(); interrupt() })
	}
	m.waits.Watch(w.watched)
}

// interruptAll interrupts the waits under the scope's own context.
func (s *Scope) interruptAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.self.interrupt()
	for e := s.stack.youngest; e != nil; e = e.older {
		e.interrupt()
	}
}

// interrupt makes the waits under e watch their context themselves from now on.
func (e *entry) interrupt() {
	if m := e.more.Load(); m != nil {
		m.waits.Interrupt()
	}
}

// endWaker stops w, which belongs to the context of e, or waits for it if it has begun to run.
func (e *entry) endWaker(w *waker) {
	if w.waits.Load() < wakerAfter {
		return
	}
	s := e.scope
	s.mu.Lock()
	if m := e.more.Load(); m != nil {
		m.decided.Store(true)
	}
	e.interrupt()
	stop := w.stop
	s.mu.Unlock()
	if stop != nil && !stop() {
		w.running.Wait()
	}
}
