package request

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// ErrNotSent marks the error of one call whose question has reached no reply function, and never will.
// After any other error the question may have been handled, or may still be.
var ErrNotSent = errors.New("request: not sent")

// call is a question on its way. The session that takes it from the backlog sets its outcome.
type call[Q, A any] struct {
	question Q
	place    stm.Var[uint64] // in the backlog, or 0 if it is not there
	outcome  stm.Var[*outcome[A]]
}

// outcome is how a call has ended.
type outcome[A any] struct {
	answer A
	err    error
	unsent bool
}

// marked returns the error, with ErrNotSent if that applies.
func (o outcome[A]) marked() error {
	if o.unsent {
		return fmt.Errorf("%w: %w", ErrNotSent, o.err)
	}
	return o.err
}

// Call asks a peer, which may be this node, at most once. It does not dial. It waits up to Kind.Within
// for a connection and a free session, and returns after twice that at the latest, or as soon as ctx
// ends. See [ErrNotSent].
func (e *Endpoint[Q, A]) Call(ctx context.Context, peer p2p.PeerID, q Q) (none A, _ error) {
	q, err := e.copyQuestion(q)
	if err != nil {
		return none, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	o := e.call(ctx, peer, q)
	return o.answer, o.marked()
}

// copyQuestion lets a caller that has given up change q, which a session may still have to encode.
func (e *Endpoint[Q, A]) copyQuestion(q Q) (Q, error) {
	q, err := clone(q, e.kind.QuestionBytes)
	if err != nil {
		return q, fmt.Errorf("a question of kind %q: %w", e.kind.Name, err)
	}
	return q, nil
}

func (e *Endpoint[Q, A]) call(ctx context.Context, peer p2p.PeerID, q Q) outcome[A] {
	if err := ctx.Err(); err != nil { // or an idle session could take the question first
		return e.unsent(peer, err)
	}
	c := &call[Q, A]{question: q}
	c.place.Label("request.call") // by this name, a simulation's report follows the call into its session
	e.backlog.add(ctx, peer, c)
	o, err := e.await(ctx, c)
	if err != nil {
		if e.backlog.withdraw(ctx, peer, c) {
			return e.unsent(peer, err)
		}
		o, err = e.await(ctx, c) // a session may only just have taken it
	}
	if err == nil {
		err = o.err
	}
	if err != nil {
		return outcome[A]{err: fmt.Errorf("request: kind %q has no answer from %s: %w", e.kind.Name, peer, err)}
	}
	return *o
}

func (e *Endpoint[Q, A]) unsent(peer p2p.PeerID, err error) outcome[A] {
	return outcome[A]{unsent: true, err: fmt.Errorf("kind %q has no connection or no free session with %s: %w", e.kind.Name, peer, err)}
}

// await waits up to Kind.Within for the outcome of a call.
func (e *Endpoint[Q, A]) await(ctx context.Context, c *call[Q, A]) (*outcome[A], error) {
	timer := env.NewTimer(ctx, e.kind.Within)
	defer timer.Stop()
	o, err := stm.Atomically(ctx, func(tx *stm.Tx) (*outcome[A], error) {
		if o := c.outcome.Get(tx); o != nil {
			return o, nil
		}
		if e.ended.Get(tx) {
			return nil, errEnded
		}
		if !timer.Fired(tx) {
			return nil, stm.ErrRetry
		}
		return nil, fmt.Errorf("%w (Within is %v)", os.ErrDeadlineExceeded, e.kind.Within)
	})
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err() // without the cause, which may be another call's ErrNotSent
	}
	return o, err
}
