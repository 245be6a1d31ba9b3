package stm

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/internal/seam/waitlist"
)

// wait is all that is left of a transaction while it is parked; its Tx serves others meanwhile. It wakes by a condition
// variable where nothing but a write can end it, or where the context's owner interrupts it (see waitlist.Sleeper), and
// otherwise by a channel beside a context or a timer. The channel is made per wait: one kept across waits would not block
// durably in a testing/synctest bubble.
//
// The fields that every wake-up touches come first: with thousands of waiters, each cache line is a miss.
type wait struct {
	mu          sync.Mutex
	cond        sync.Cond       // of mu
	fired       bool            // guarded by mu
	interrupted bool            // guarded by mu
	limited     bool            // the context has a deadline; known if the wait is listed
	watched     bool            // the list's owner has promised to interrupt the wait when the context ends
	ch          chan struct{}   // closed when fired; nil if cond is used; guarded by mu while w is registered
	sim         *simWait        // nil in production
	watches     *Cond           // set if this is the watch of a Cond, on which no goroutine is parked
	done        <-chan struct{} // the context's
	list        *waitlist.List  // of the context's owner; may be nil
	conds       []condWaiter    // the Conds that the transaction found false
	nodes       []node          // the Vars read, each once, in the order of the first reads
	few         [2]node

	alarm time.Time
	place waitlist.Place
}

// simWait is the part of a wait that is the simulation's.
type simWait struct {
	world seam.World
	token seam.Token
	end   seam.Waker // by the context
}

func newWait() *wait {
	w := new(wait)
	w.nodes = w.few[:]
	w.cond.L = &w.mu
	return w
}

// fire ends the wait.
func (w *wait) fire() {
	if w.watches != nil {
		w.watches.changed()
		return
	}
	if w.sim != nil {
		w.sim.world.Unpark(&w.sim.token)
		return
	}
	w.mu.Lock()
	if !w.fired {
		w.fired = true
		if w.ch != nil {
			close(w.ch)
		} else {
			w.cond.Signal()
		}
	}
	w.mu.Unlock()
}

// take makes w the wait of the run that has just retried, for its Vars and its instant.
func (w *wait) take(tx *Tx) {
	rs := distinct(tx.rs)
	clear(tx.rs[len(rs):])
	tx.rs = rs
	if len(tx.rs) > cap(w.nodes) {
		w.nodes = make([]node, len(tx.rs))
	}
	w.nodes = w.nodes[:len(tx.rs)]
	for i := range tx.rs {
		n := &w.nodes[i]
		n.w, n.c, n.seen = w, tx.rs[i].c, tx.rs[i].l&^waitBit
	}
	w.fired, w.alarm = false, tx.alarm
}

// ask asks ctx all there is to ask, before anything is registered: ctx may be a user's, and panic.
func (w *wait) ask(ctx context.Context, next *Tx) {
	w.done, w.list = ctx.Done(), waitlist.Under(ctx)
	if w.list != nil {
		if c := w.list.Watched(w.done); c != nil {
			w.watched, w.limited = true, c.HasDeadline
		} else {
			_, w.limited = ctx.Deadline()
		}
	}
	if len(w.nodes) == 0 && w.alarm.IsZero() && w.done == nil {
		panic(cmp.Or(next, newTx()).forever())
	}
}

// rest recycles w, unregistered.
func (w *wait) rest() {
	w.clear()
	pool.waits.Put(w)
}

// nodesKept is how much room for nodes is kept for the next wait.
const nodesKept = 8

// clear forgets the wait.
func (w *wait) clear() {
	for i := range w.nodes {
		w.nodes[i].c = nil // unregister has reset the links
	}
	if cap(w.nodes) > nodesKept {
		w.nodes = w.few[:]
	}
	if len(w.conds) > 0 {
		clear(w.conds)
		w.conds = w.conds[:0]
	}
	w.ch, w.done, w.list, w.limited = nil, nil, nil, false
	w.watched, w.interrupted = false, false
}

// block waits until something read has changed, the alarm has come or ctx is done; only the last is an error. It gives
// tx back. The transaction goes on in another one.
func (tx *Tx) block(ctx context.Context) (*Tx, error) {
	if len(tx.owns) > 0 { // before ctx is asked, which may panic
		tx.relayConds()
	}
	if err := ended(ctx); err != nil {
		tx.release()
		return nil, err
	}
	if seam.Running() {
		refuseOwned(tx.rs)
	}
	if len(tx.misses) == 1 && tx.changedAfterYield() {
		if err := ended(ctx); err != nil {
			tx.release()
			return nil, err
		}
		tx.restart()
		return tx, nil
	}
	w, _ := pool.waits.Get().(*wait)
	if w == nil {
		w = newWait()
	}
	if len(tx.misses) > 0 {
		w.delegate(tx)
	}
	w.take(tx)
	next := tx.lend()
	w.ask(ctx, next)
	if len(w.conds) > 0 {
		return w.blockOnConds(ctx)
	}
	w.suspend()
	w.unregister()
	w.rest()
	if err := ended(ctx); err != nil {
		return nil, err
	}
	return next.back(), nil
}

// lend gives tx back for the time of a wait, but not one that is watched over; see special.go.
func (tx *Tx) lend() *Tx {
	if tx.extra != nil {
		return tx
	}
	tx.release()
	return nil
}

// back is the Tx that goes on after a wait.
func (tx *Tx) back() *Tx {
	if tx == nil {
		if tx = acquire(); tx.extra != nil { // debugging has begun meanwhile; this one goes on as it began
			tx = newTx()
		}
	}
	tx.restart()
	return tx
}

// suspend registers w and sleeps, unless a Var has changed already.
func (w *wait) suspend() {
	if w.register() {
		w.show()
		w.sleep()
		w.hide()
	}
}

func (w *wait) sleep() {
	if fired := w.alarm.IsZero() && (w.done == nil || w.watched) && w.doze(); !fired && w.makeChannel() {
		w.sleepOnChannel()
	}
}

// sleepOnChannel waits for fire, the context or the alarm. It is separate to keep its large frame off the stack of doze.
func (w *wait) sleepOnChannel() {
	if w.alarm.IsZero() {
		select {
		case <-w.ch:
		case <-w.done:
		}
		return
	}
	t := seam.NewTimer(w.alarm.Sub(seam.Now(nil)))
	defer t.Stop()
	select {
	case <-w.ch:
	case <-w.done:
	case <-t.C:
	}
}

// doze waits for fire or an interruption, and reports whether it was fire.
func (w *wait) doze() (fired bool) {
	w.mu.Lock()
	for !w.fired && !w.interrupted {
		w.cond.Wait()
	}
	fired = w.fired
	w.mu.Unlock()
	return fired
}

// makeChannel makes fire close a channel. It returns false if it is too late for that.
func (w *wait) makeChannel() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.fired {
		w.ch = make(chan struct{})
	}
	return !w.fired
}

// refuseOwned panics when a transaction outside a running simulation waits for one of its Vars.
func refuseOwned(rs []read) {
	for i := range rs {
		if o := rs[i].c.owner.Load(); o != 0 && seam.Alive(uint32(o>>32)) {
			panic("stm: Var " + rs[i].c.name() + " belongs to a running simulation")
		}
	}
}
