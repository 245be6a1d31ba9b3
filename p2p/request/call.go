package request

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request/internal/numbered"
	"github.com/synodkit/synod/p2p/table"
)

var (
	// ErrNotSent marks the error of one call of whose question no byte has been written, and none will be.
	// After any other error the question may have been handled, or may still be.
	ErrNotSent = errors.New("request: not sent")

	// ErrReplyFailed says that the peer's reply function has returned an error or has run out of time,
	// that the peer cannot decode the question or encode the answer, or that its Kind.QuestionBytes is too low.
	ErrReplyFailed = errors.New("the reply has failed")

	// ErrAnswerTooLarge says that the peer's reply function has succeeded, but its answer exceeds
	// Kind.AnswerBytes at the peer or at this node.
	ErrAnswerTooLarge = errors.New("the answer is too large")

	// ErrBusy says that the peer has turned the question away, because the calls of its public peers
	// have reached their common limit.
	ErrBusy = errors.New("the peer has no room for calls of public peers")
)

// Call asks a peer, which may be this node, at most once. It does not dial. It waits up to Kind.Within
// for a connection and a place, and that long again for the answer. It returns as soon as ctx ends.
// See [ErrNotSent].
func (e *Endpoint[Q, A]) Call(ctx context.Context, peer p2p.PeerID, q Q) (none A, _ error) {
	question, err := e.encode(q)
	if err != nil {
		return none, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	o := e.calls.Call(ctx, peer, question)
	a, err := e.answerOf(o)
	return a, marked(o, err)
}

func (e *Endpoint[Q, A]) encode(q Q) ([]byte, error) {
	question, err := table.AppendBody(nil, &q)
	if err != nil {
		return nil, fmt.Errorf("a question of kind %q: %w", e.kind.Name, err)
	}
	if len(question) > e.kind.QuestionBytes {
		return nil, fmt.Errorf("a question of kind %q has %d bytes, limit is %d", e.kind.Name, len(question), e.kind.QuestionBytes)
	}
	return question, nil
}

// answerOf returns the result of a call. An answer that cannot be decoded is no violation, since a
// correct peer sends one if a type's own decoder refuses what its encoder has written.
func (e *Endpoint[Q, A]) answerOf(o numbered.Outcome) (none A, _ error) {
	var a A
	err := o.Err
	if err == nil {
		err = table.ParseBody(o.Answer(), &a)
	}
	if err != nil {
		return none, fmt.Errorf("kind %q has no answer from %s: %w", e.kind.Name, o.Peer, err)
	}
	return a, nil
}

// marked returns the error of a call as its caller gets it, with ErrNotSent if that applies.
func marked(o numbered.Outcome, err error) error {
	switch {
	case err == nil:
		return nil
	case o.Unsent:
		return fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	return fmt.Errorf("request: %w", err)
}
