package registry

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

// slowCancellation is a context whose cancellation reaches its children only when somebody waits
// for that with context.Cause. A real one is in that state too briefly for a test to rely on.
type slowCancellation struct {
	context.Context
	begun, complete bool
}

func (c *slowCancellation) Err() error {
	if c.begun {
		return context.Canceled
	}
	return nil
}

func (c *slowCancellation) Value(key any) any {
	if _, ours := key.(entryKey); !ours && c.begun {
		c.complete = true
	}
	return c.Context.Value(key)
}

// scopeWithContext returns a scope whose own context is ctx.
func scopeWithContext(ctx context.Context) *Scope {
	s := open(context.Background(), 0, nil)
	s.ending.ctx = ctx
	s.ending.state.Store(made)
	return s
}

// taskWithContext returns a task of s that can be cancelled alone, through ctx.
func taskWithContext(s *Scope, ctx context.Context) *entry {
	e := &entry{scope: s, kind: task}
	e.more.Store(&more{ctx: ctx})
	return e
}

func TestErrWaitsForACancellationUnderWay(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for whose, observer := range map[string]func(slow context.Context) context.Context{
		"the outer context": func(slow context.Context) context.Context { return &open(slow, 0, nil).self },
		"the task's own":    func(slow context.Context) context.Context { return taskWithContext(open(ended, 0, nil), slow) },
		"the scope's, with a derived context": func(slow context.Context) context.Context {
			s := scopeWithContext(slow)
			s.self.Value("key") // as package context does to find a parent
			return &s.self
		},
		"the scope's, which has reached a forked task": func(slow context.Context) context.Context {
			s := scopeWithContext(slow)
			e := s.entryWithContext(task, "fork", 0)
			e.more.Load().cancel(nil)
			return e
		},
		"that of the scope above": func(slow context.Context) context.Context {
			above := scopeWithContext(slow)
			above.ending.noteChild()
			return &open(context.WithValue(ended, entryKey{}, &above.self), 0, nil).self
		},
	} {
		slow := &slowCancellation{Context: context.Background()}
		ctx := observer(slow)
		slow.begun = true
		require.ErrorIs(t, ctx.Err(), context.Canceled, whose)
		require.True(t, slow.complete, whose)
	}
}

func TestClosingWaitsForACancellationUnderWay(t *testing.T) {
	slow := &slowCancellation{Context: context.Background()}
	s := open(slow, 0, nil)
	slow.begun = true
	s.settle(&entry{scope: s, kind: task, ended: true})
	require.True(t, slow.complete)
}

// Otherwise an error that the cancellation provokes could come first in the result.
func TestFailureIsRecordedBeforeItCancels(t *testing.T) {
	s := scopeWithContext(t.Context())
	var recorded []bool
	s.ending.cancel = func(cause error) { recorded = append(recorded, s.outcome.Load().has(failureBehind(cause))) }
	s.fail("task", errWhy)
	require.Equal(t, []bool{true}, recorded)
}

// Nested scopes ask the same error, each with its own cause.
func TestDeepErrorIsJudgedAnewForAnotherCause(t *testing.T) {
	err := &deepError{taskError: taskError{"deep", errWhy}}
	for _, cause := range []error{errWhy, errEnough, uncomparable{"a"}, uncomparable{"a"}, errWhy} {
		require.Equal(t, cause == errWhy, (*outcome)(nil).echoes(err, cause, context.Canceled), "%v", cause)
	}
	var reported outcome
	reported.add(errWhy)
	require.True(t, reported.echoes(err, errEnough, context.Canceled), "it repeats a failure that is not the cause")
}

func TestRefusalEchoesOnlyTheCancellationThatCausedIt(t *testing.T) {
	for refusal, echo := range map[*ClosedError]bool{
		{ended: context.Canceled, Cause: errWhy}:         true,
		{ended: context.Canceled, Cause: errEnough}:      false,
		{ended: context.DeadlineExceeded, Cause: errWhy}: false,
		{}: false,
	} {
		require.Equal(t, echo, (*outcome)(nil).echoes(refusal, errWhy, context.Canceled), "%#v", refusal)
	}
}
