package registry

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Err and Deadline walk up the chain of contexts, and outcome.echoes walks down a chain of errors.
// Each scope does these, so deep nesting would take quadratic time. The types here cut the walks
// short. Scopes with fewer than checkpointEvery ancestors do not use them.

// checkpointEvery is the number of nested scopes from one checkpoint to the next.
const checkpointEvery = 16

// checkpoint wraps the outer context of a scope at which walks towards the root stop. A simulation
// needs none: its contexts are made at once, store their deadline and are cancelled in one step.
type checkpoint struct {
	context.Context
	deadline    time.Time
	hasDeadline bool

	// walking admits one task at a time to wait for the cancellations above. The others queue here
	// and then find the result in the parent. It is taken before that of any checkpoint above.
	walking sync.Mutex
}

// Deadline returns that of the wrapped context, which never changes.
func (c *checkpoint) Deadline() (time.Time, bool) { return c.deadline, c.hasDeadline }

// nestIn records the depth of s, and makes s a checkpoint if one is due. s must not be shared yet.
func (s *Scope) nestIn(parent *Scope) {
	n := &s.ending
	if n.depth = parent.ending.depth + 1; n.depth%checkpointEvery != 0 || s.sim != nil {
		return
	}
	c := &checkpoint{Context: n.outer}
	c.deadline, c.hasDeadline = n.outer.Deadline()
	n.outer = c
	n.context() // Err then answers without asking the parent
}

// named adds the name of the task e to its error.
func (e *entry) named(err error) error {
	if e.scope.ending.depth < checkpointEvery {
		return &taskError{e.name, err}
	}
	return &deepError{taskError: taskError{e.name, err}}
}

// deepError is the taskError of a deeply nested task. It remembers whether it is an echo, since
// every scope above wraps it and asks again.
type deepError struct {
	taskError
	last atomic.Pointer[echoVerdict]
}

// echoVerdict says whether an error echoes these causes, in a scope without failures.
type echoVerdict struct {
	causes echoCauses
	echo   bool
}

// echoCauses has room for a context's cause and its error.
type echoCauses [2]error

// echoes is outcome.echoes for the wrapped error, in a scope without failures.
func (e *deepError) echoes(causes []error) bool {
	var key echoCauses
	for i, cause := range causes {
		if same(cause, cause) { // one that is not comparable matches nothing
			key[i] = cause
		}
	}
	v := e.last.Load()
	if v == nil || v.causes != key {
		v = &echoVerdict{key, (*outcome)(nil).echoes(e.err, causes...)}
		e.last.Store(v)
	}
	return v.echo
}

// Error returns the text of a taskError, without copying it once for each level.
func (e *deepError) Error() string {
	var b strings.Builder
	for {
		b.WriteString(e.task + ": ")
		next, ok := e.err.(*deepError)
		if !ok {
			return b.String() + e.err.Error()
		}
		e = next
	}
}
