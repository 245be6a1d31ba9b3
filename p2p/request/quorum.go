package request

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Quorum asks all peers at once, as [Endpoint.Call] does. It passes each answer to enough, which may
// count, weigh or ignore it. Quorum returns nil as soon as enough returns true, which it may also do
// for a refusal that settles the matter. Quorum fails if all calls or ctx end before that. No peer may
// be listed twice.
//
// hopeless may be nil. It gets the error of each call that fails, and makes Quorum fail at once by
// returning true. Without it, Quorum waits for the remaining calls, however many have failed.
//
// Both functions run on the calling task. Whatever the result, a peer that has not answered may or
// may not get the question, so the error of Quorum never matches [ErrNotSent].
func (e *Endpoint[Q, A]) Quorum(ctx context.Context, peers []p2p.PeerID, q Q,
	enough func(from p2p.PeerID, a A) bool, hopeless func(from p2p.PeerID, err error) bool) error {
	if err := checkDistinct(peers); err != nil {
		return err
	}
	q, err := e.copyQuestion(q)
	if err != nil {
		return fmt.Errorf("request: %w", err)
	}
	var failures []error
	answers, reached := 0, false
	err = e.callAll(ctx, peers, q, func(from p2p.PeerID, o outcome[A]) bool {
		if o.err != nil {
			failures = append(failures, o.err)
			return hopeless != nil && hopeless(from, o.marked())
		}
		answers++
		reached = enough(from, o.answer)
		return reached
	})
	if reached {
		return nil
	}
	short := fmt.Sprintf("request: kind %q has no quorum after answers from %d of %d peers", e.kind.Name, answers, len(peers))
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", short, ctx.Err()) // without the cause, which may be another call's ErrNotSent
	}
	return errors.Join(errors.New(short), errors.Join(failures...), err)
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

// callAll passes the outcomes to done as the calls end, until it returns true or ctx ends.
func (e *Endpoint[Q, A]) callAll(ctx context.Context, peers []p2p.PeerID, q Q, done func(p2p.PeerID, outcome[A]) bool) error {
	outcomes := make([]outcome[A], len(peers))
	ended := stm.NewVar(persist.NewSeq[int](0)).Label("request.quorum") // indexes of peers
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		for i, peer := range peers {
			s.Go("call", func(ctx context.Context) error {
				outcomes[i] = e.call(ctx, peer, q)
				update(ctx, func(tx *stm.Tx) { ended.Set(tx, ended.Get(tx).Append(i)) })
				return nil
			})
		}
		for n := range uint64(len(peers)) {
			i, err := stm.Query(ctx, func(tx *stm.Tx) int {
				i, found := ended.Get(tx).Get(n)
				tx.Check(found)
				return i
			})
			if err != nil || ctx.Err() != nil { // a call that ctx has ended says nothing about its peer
				return ctx.Err()
			}
			if done(peers[i], outcomes[i]) {
				return nil
			}
		}
		return nil
	})
}
