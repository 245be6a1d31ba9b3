package service

import (
	"context"
	"errors"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
)

// loneSession is the session of a caller that finds no other waiting. That caller sends its command itself,
// since the way through the queue and a session's task costs a client more than the request does.
type loneSession struct {
	last   session.Batch               // belongs to the caller that has raised sender.unanswered to 1
	cancel stm.Var[context.CancelFunc] // of the latest call; for the sender's stop

	// interrupted says that a caller has given up, and that none has had an answer since. An attempt that ends
	// with its caller never finds out that a member is silent or slow, so a session's task must make the next.
	interrupted stm.Var[bool]
}

// maySendAlone reports whether the only caller can do without a session's task. That also refreshes the clock.
func (s *sender) maySendAlone(ctx context.Context, p *proposal) bool {
	return p.queuedAt.Sub(s.clock.Load(ctx).at) < clockAgeMax && !s.lone.interrupted.Load(ctx)
}

// sendAlone sends a proposal on its caller's task, and returns its result.
func (s *sender) sendAlone(ctx context.Context, p *proposal) ([]byte, error) {
	// The attempts see a cancellation in place of the caller's deadline. A deadline would count against the
	// member, and its error would hide why the earlier attempts have failed; see countsAgainstReplica.
	sending, cancel := env.WithCancel(env.WithoutCancel(ctx))
	defer cancel()
	if ctx.Done() != nil {
		defer env.AfterFunc(ctx, cancel)()
	}
	s.lone.cancel.Store(ctx, cancel) // before send looks at stopped, so that a stop meets one of the two
	if s.lone.last.Sequence == 0 {
		copy(s.lone.last.Session[:], nonce(ctx))
	}
	s.send(sending, &s.lone.last, []*proposal{p})
	outcome := p.outcome.Load(ctx)
	if outcome.err != nil && ctx.Err() != nil {
		s.lone.interrupted.Store(ctx, true)
		return nil, s.gaveUp(ctx, errors.Is(outcome.err, ErrUncertain))
	}
	return outcome.result, outcome.err
}

// stop ends the call that is under way. The sender must be marked as stopped.
func (l *loneSession) stop(ctx context.Context) {
	if cancel := l.cancel.Load(ctx); cancel != nil {
		cancel()
	}
}
