package registry

import (
	"context"
	"reflect"
	"sync/atomic"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/stm"
)

// Task is a task with a result.
type Task[T any] struct {
	cancel context.CancelCauseFunc
	result promise[result[T]]
	failed atomic.Pointer[result[T]] // set before an error can cancel the scope, which precedes result
}

type result[T any] struct {
	value T
	err   error
}

// Fork starts f as a task that can be waited for. Its failure is one of the scope's, as with [Scope.Go]; waiting for it
// gives the same error again, which a body may return without its being reported twice. In a closing scope f does not
// run, and the result is a *ClosedError.
func Fork[T any](s *Scope, name string, f func(ctx context.Context) (T, error)) *Task[T] {
	t := &Task[T]{result: promised[result[T]](name + ".result")}
	e := s.entryWithContext(task, name, reflect.ValueOf(f).Pointer())
	m := e.more.Load()
	m.result, t.cancel = addressOf(t.result.v), m.cancel
	var r result[T]
	run := func(ctx context.Context) (err error) {
		r.value, err = f(ctx)
		return err
	}
	publish := func(err error) {
		r.err = err
		t.result.keep(e, r)
	}
	noteFailure := func(err error) (claimed bool) {
		if err != nil {
			t.failed.Store(&result[T]{r.value, err})
		}
		return false
	}
	if closed := s.spawn(e, run, noteFailure, publish); closed != nil {
		publish(closed)
		s.refuse(closed)
		seam.Refuse(&s.self, run, closed)
	}
	return t
}

// Poll is the task's result, and whether there is one yet. Who wants to wait for it retries:
// v, err, done := t.Poll(tx); tx.Check(done).
func (t *Task[T]) Poll(tx *stm.Tx) (value T, err error, done bool) {
	r := t.result.poll(tx)
	if r == nil {
		return value, nil, false
	}
	return r.value, r.err, true
}

// Wait waits for the task's end, or for that of ctx, and returns the result. If the task's own failure has
// ended ctx, that is the result too.
func (t *Task[T]) Wait(ctx context.Context) (T, error) {
	r, err := t.result.wait(ctx)
	if err == nil {
		return r.value, r.err
	}
	// A second wait for the result would add a transaction, and so change the runs of recorded seeds.
	if own := t.failed.Load(); own != nil && same(own.err, failureBehind(context.Cause(ctx))) {
		return own.value, own.err
	}
	return r.value, err
}

// Cancel ends the task's context with a cause and does not wait. What the task then returns because of it is its
// result, but no failure of the scope.
func (t *Task[T]) Cancel(cause error) { t.cancel(cause) }
