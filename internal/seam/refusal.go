package seam

import (
	"context"
	"reflect"
	"sync/atomic"
)

// Spawn passes task to spawn, and calls refused in its place, with the scope's context and error, if
// a scope declines to start it. Scope.Go returns nothing, so a package that is handed that method
// as a value has no other way to know that it need not wait.
//
// A task that reaches Scope.Go unwrapped is recognized whenever that happens. A wrapped one cannot
// be, so any refusal on this goroutine during spawn counts as the task's, unless the task has begun.
func Spawn(spawn func(string, func(context.Context) error), name string, task func(context.Context) error, refused func(context.Context, error)) {
	s := &spawned{task: task, refused: refused}
	s.since.Store(logEnd())
	spawn(name, s.run)
	if r := s.since.Swap(nil).findOwn(); r != nil {
		s.refuse(r)
	}
}

// spawned is a task on its way to a scope.
type spawned struct {
	task    func(context.Context) error
	refused func(context.Context, error)
	fate    atomic.Int32
	since   atomic.Pointer[logPosition] // nil once it is not needed, so that the log can be collected
}

const (
	taskPending int32 = iota
	taskBegun
	taskRefused
)

func (s *spawned) run(ctx context.Context) error {
	s.since.Store(nil)
	if r, ok := ctx.(*refusal); ok {
		s.refuse(r)
	} else if s.fate.CompareAndSwap(taskPending, taskBegun) || s.fate.Load() == taskBegun {
		return s.task(ctx)
	}
	return nil
}

func (s *spawned) refuse(r *refusal) {
	if s.fate.CompareAndSwap(taskPending, taskRefused) {
		s.refused(r.Context, r.err)
	}
}

// refusal is the argument that tells a spawned task not to run, or an entry of the log.
type refusal struct {
	context.Context
	err       error
	goroutine string
	after     *logPosition
}

// logPosition is a position in the log of refusals.
type logPosition struct{ next atomic.Pointer[refusal] }

// refusals is the end of the log. Links point forward only, so an entry is garbage as soon as the
// calls of Spawn that overlapped it have returned.
var refusals atomic.Pointer[logPosition]

func logEnd() *logPosition {
	if refusals.Load() == nil {
		refusals.CompareAndSwap(nil, new(logPosition))
	}
	return refusals.Load()
}

// findOwn returns the first refusal after p on the calling goroutine, or nil. p may be nil.
func (p *logPosition) findOwn() *refusal {
	if p == nil || p.next.Load() == nil {
		return nil
	}
	me, r := GoroutineID(), p.next.Load()
	for r != nil && r.goroutine != me {
		r = r.after.next.Load()
	}
	return r
}

// Refuse reports to Spawn that task will not be started. It never runs a user's task.
func Refuse(ctx context.Context, task func(ctx context.Context) error, err error) {
	r := &refusal{Context: ctx, err: err}
	if reflect.ValueOf(task).Pointer() == reflect.ValueOf(new(spawned).run).Pointer() {
		_ = task(r)
		return
	}
	r.goroutine, r.after = GoroutineID(), new(logPosition)
	for linked := false; !linked; {
		end := logEnd()
		linked = end.next.CompareAndSwap(nil, r)
		refusals.CompareAndSwap(end, end.next.Load().after)
	}
}
