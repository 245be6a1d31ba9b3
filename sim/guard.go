package sim

import (
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/internal/seam"
)

// Guard looks after each step whether the task has started a goroutine of its own, whether it has called context.WithTimeout
// or WithDeadline and, in a bubble of testing/synctest, whether it has slept in real time; each ends the run with an
// EscapeError. It counts goroutines: where another one ends in the same step it sees nothing. Nor does it see a timeout
// that is derived from the result of WithoutCancel. It costs little, but more than nothing: simtest.Check has it on in one run.
func Guard() Option {
	return func(e *engine) {
		e.guard = new(guard)
		e.bubble = seam.Now(nil).Year() == 2000 // the clock of a bubble starts there and stands still
	}
}

// guard is what things were like before a step.
type guard struct {
	began bool
	now   time.Time
	live  int // goroutines that are no tasks

	realTimeout atomic.Pointer[string] // the stack of a call of context.WithTimeout or WithDeadline
}

// noteRealTimeout is called by the Deadline method of the run's contexts. It only leaves a note for
// look, since it may run on any goroutine.
func (g *guard) noteRealTimeout() {
	var pcs [16]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs[:])])
	caller, more := frames.Next()
	for more && strings.HasSuffix(caller.Function, ".Deadline") { // contexts pass the call on to their parents
		caller, more = frames.Next()
	}
	if caller.Function == "context.WithDeadlineCause" { // the other three functions call this one
		g.realTimeout.CompareAndSwap(nil, new(string(debug.Stack())))
	}
}

func (g *guard) look(e *engine) {
	now, live := seam.Now(nil), runtime.NumGoroutine()-e.coroutines
	last := e.last
	defer func() { g.began, g.now, g.live = true, now, live }()
	if !g.began || last == nil || e.ending {
		return
	}
	if live > g.live {
		if stack := startedBy(e); stack != "" {
			e.fail(&EscapeError{Task: last.name, What: "started a goroutine with a go statement", Stack: stack})
		}
	}
	if stack := g.realTimeout.Load(); stack != nil {
		const what = "called context.WithTimeout or WithDeadline, whose timer runs in real time; use env.WithTimeout or env.WithDeadline"
		e.fail(&EscapeError{Task: last.name, What: what, Stack: *stack})
	}
	if e.bubble && !now.Equal(g.now) {
		e.fail(&EscapeError{Task: last.name, What: fmt.Sprintf("slept %v in real time%s", now.Sub(g.now), place())})
	}
}

// startedBy is the stack of a goroutine that a task of e has started.
func startedBy(e *engine) string {
	all := stacks()
	for _, s := range all {
		if strings.Contains(s, "created by iter.Pull") {
			continue
		}
		_, creator, ok := strings.Cut(s, " in goroutine ")
		if !ok {
			continue
		}
		creator = "goroutine " + firstLine(creator) + " "
		for _, t := range all {
			if strings.HasPrefix(t, creator) && e.isTask(t) {
				return s
			}
		}
	}
	return ""
}

// place is where the running task has called the world from: " at", a function and its line. It is empty if the engine does not run on the task's stack, as under the
// race detector.
func place() string {
	const module = "github.com/synodkit/synod/"
	through := []string{"runtime.", module + "internal/seam", module + "sim.", module + "stm.", module + "env.", module + "registry."} // every task's calls go
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for {
		f, more := frames.Next()
		switch {
		case f.Function == module+"sim.Run":
			return ""
		case !slices.ContainsFunc(through, func(p string) bool { return strings.HasPrefix(f.Function, p) }):
			return fmt.Sprintf(" at %s (%s:%d)", path.Base(f.Function), path.Base(f.File), f.Line)
		case !more:
			return ""
		}
	}
}
