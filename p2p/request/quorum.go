package request

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request/internal/numbered"
)

// Quorum asks all peers at once, as [Endpoint.Call] does. It passes each answer to enough, which may
// count, weigh or ignore it. Quorum returns nil as soon as enough returns true, which it may also do
// for a refusal that settles the matter. Quorum fails if all calls or ctx end before that. No peer may
// be listed twice.
//
// hopeless may be nil. It gets the error of each call that fails, and makes Quorum fail at once by
// returning true. Without it, Quorum waits for the remaining calls, however many have failed.
//
// Both functions run on the calling task. Whatever the result, the calls that have a place go on, so
// that slower peers get the question too. The error of Quorum therefore never matches [ErrNotSent].
func (e *Endpoint[Q, A]) Quorum(ctx context.Context, peers []p2p.PeerID, q Q,
	enough func(from p2p.PeerID, a A) bool, hopeless func(from p2p.PeerID, err error) bool) error {
	if err := checkDistinct(peers); err != nil {
		return err
	}
	question, err := e.encode(q)
	if err != nil {
		return fmt.Errorf("request: %w", err)
	}
	var failures []error
	answers, reached := 0, false
	e.calls.CallAll(ctx, peers, question, func(o numbered.Outcome) bool {
		a, err := e.answerOf(o)
		if err != nil {
			failures = append(failures, err)
			return hopeless != nil && hopeless(o.Peer, marked(o, err))
		}
		answers++
		reached = enough(o.Peer, a)
		return reached
	})
	if reached {
		return nil
	}
	short := fmt.Sprintf("request: kind %q has no quorum after answers from %d of %d peers", e.kind.Name, answers, len(peers))
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", short, ctx.Err()) // without the cause, which may be another call's ErrNotSent
	}
	return errors.Join(errors.New(short), errors.Join(failures...))
}

// checkDistinct keeps one peer's answer from counting twice.
func checkDistinct(peers []p2p.PeerID) error {
	listed := make(map[p2p.PeerID]bool, len(peers))
	for _, peer := range peers {
		if listed[peer] {
			return fmt.Errorf("request: %s is listed twice for a quorum", peer)
		}
		listed[peer] = true
	}
	return nil
}
