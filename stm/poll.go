package stm

import (
	"context"
	"time"

	"github.com/synodkit/synod/internal/seam"
)

// Poll is Query for a goroutine that also selects on Go channels. If q returns, its value is returned and the Waiter is
// nil. If q retries, the Waiter's channel closes once something that q has read changes; Poll again then, and Stop the
// Waiter in any case. Beside a busy writer the channel may be closed already. In a simulation Poll fails with ErrSimulated.
func Poll[T any](ctx context.Context, q func(tx *Tx) T) (T, *Waiter, error) {
	var zero T
	if seam.From(ctx) != nil {
		return zero, nil, ErrSimulated
	}
	tx := acquire()
	var r T
	b := erased{func(tx *Tx) error { r = q(tx); return nil }, func() any { return r }}
	tx.begin()
	for {
		_ = b.attempt(tx)
		if tx.end == finished && tx.commit() {
			tx.finish()
			return r, nil, nil
		}
		_ = tx.ends(nil)
		if tx.end == retried {
			if w := tx.waiter(); w != nil {
				return zero, w, nil
			}
			if ctx.Err() == nil { // otherwise again ends the wait
				tx.end = aborted
			}
		}
		var err error
		if tx, err = tx.again(ctx); err != nil {
			return zero, nil, err
		}
	}
}

// Waiter is a wait for a change, as a channel.
type Waiter struct {
	w     wait
	timer *time.Timer
}

// C is closed when something has changed, or when the query's instant has come.
func (w *Waiter) C() <-chan struct{} { return w.w.ch }

// Stop ends the wait. It may be called more than once; C stays as it is.
func (w *Waiter) Stop() {
	w.w.unregister()
	if w.timer != nil {
		w.timer.Stop()
	}
}

// pollRerunsMax is how often Poll runs a query again because a Var has changed before the wait was registered.
const pollRerunsMax = 4

// waiter turns a retried run into a Waiter, or gives nil if something read has changed meanwhile and Poll is to run again.
func (tx *Tx) waiter() *Waiter {
	tx.settle()
	if len(tx.rs) == 0 && tx.alarm.IsZero() {
		says := tx.forever()
		tx.release()
		panic(says)
	}
	if seam.Running() {
		refuseOwned(tx.rs)
	}
	w := new(Waiter)
	w.w.take(tx)
	w.w.ch = make(chan struct{})
	if !w.w.register() {
		w.Stop()
		if tx.tries < pollRerunsMax {
			return nil
		}
		w.w.fire() // beside a busy writer no run may ever register, and the caller has other channels to serve
	}
	tx.release()
	if !w.w.alarm.IsZero() {
		w.timer = seam.StartTimer(w.w.alarm.Sub(seam.Now(nil)), w.w.fire)
	}
	return w
}
