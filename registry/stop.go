package registry

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/env"
)

// ErrStopped is the cause with which [Scope.Stop] cancels a scope.
var ErrStopped = errors.New("registry: the scope was stopped")

// Stop ends the scope early, with success, and does not wait. It cancels the scope as a failure
// would, but Run returns nil unless something fails for another reason. A task that is started
// afterwards does not run, and that is no failure either.
//
// Stop does nothing if the scope has been cancelled or has ended.
func (s *Scope) Stop() {
	s.mu.Lock()
	if s.ended || s.ending.Err() != nil {
		s.mu.Unlock()
		return
	}
	s.trouble().stopped = true
	s.mu.Unlock()
	s.cancel(ErrStopped)
}

// WithOrderedStop keeps each daemon of the scope running until everything that was started after
// it has ended, also after a signal, a failure or [Scope.Stop]. The body and the tasks are still
// cancelled at once. Nested scopes do not inherit the option.
//
// If the stop takes longer than timeout, the remaining daemons are cancelled together, and Run
// returns a *StuckError that names what was left. Before it returns, they get one more second to
// end, or the time given to [WithGrace]. As with that option, the time starts no earlier than the
// return of the body, and a late failure cancels the parent scope. WithOrderedStop panics unless
// timeout is positive.
func WithOrderedStop(timeout time.Duration) Option {
	if timeout <= 0 {
		panic(fmt.Sprintf("registry: the timeout of WithOrderedStop is %v, must be positive", timeout))
	}
	return func(s *Scope) { s.stopTimeout = timeout }
}

// StopsInOrder reports whether the scope has [WithOrderedStop]. A library that starts tasks in its
// caller's scope should then start them under a daemon, so that they outlast what depends on them.
func (s *Scope) StopsInOrder() bool { return s.stopTimeout > 0 }

const stopGraceDefault = time.Second

// boundOrderedStop extends the grace of s to cover its ordered stop.
func (s *Scope) boundOrderedStop() {
	if s.bound == nil {
		s.bound = newBound(stopGraceDefault)
	}
	s.bound.grace += min(s.stopTimeout, math.MaxInt64-s.bound.grace)
}

// stopsInOrder reports whether entries of a kind ignore the cancellation of s.
func (s *Scope) stopsInOrder(k kind) bool { return k == daemon && s.stopTimeout > 0 }

// parentContext returns the context whose end cancels a new entry.
func (s *Scope) parentContext(k kind) context.Context {
	if s.stopsInOrder(k) {
		return env.WithoutCancel(s.ending.context())
	}
	return s.ending.context()
}

// awaitOrderedStop waits for an ordered stop, if s has one. After its timeout it cancels the
// remaining daemons and returns a *StuckError. ctx does not end.
func (s *Scope) awaitOrderedStop(ctx context.Context) error {
	if s.stopTimeout == 0 || s.bound.closedBy(ctx, env.Now(ctx).Add(s.stopTimeout)) {
		return nil
	}
	now := s.now()
	var daemons []*entry
	s.mu.Lock()
	stuck := s.stuck(now)
	for e := s.stack.youngest; e != nil; e = e.older {
		if e.kind == daemon {
			daemons = append(daemons, e)
		}
	}
	s.mu.Unlock()
	if len(stuck.Left) == 0 {
		return nil
	}
	stuck.Grace = s.stopTimeout
	for _, e := range daemons {
		e.more.Load().cancel(stuck)
	}
	return stuck
}
