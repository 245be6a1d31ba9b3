package numbered

import (
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// retainer is a network that the program has told which peers it needs, such as a libp2p.Network.
type retainer interface {
	Needs(peer p2p.PeerID) bool
}

func (s *server) isPublic(ctx context.Context) bool {
	retained := s.endpoint.retainer != nil && s.endpoint.retainer.Needs(s.conn.Peer)
	return !retained && !s.conn.IsEssential(ctx)
}

// reserve takes a call's share of the bytes for public peers, and returns how many that is. The reader
// waits here, so each peer has one question in the line, and a greedy one gets no more turns than others.
func (s *server) reserve(ctx context.Context, l load) (reserved int, granted bool) {
	if !s.isPublic(ctx) {
		return 0, true
	}
	public, bytes := s.endpoint.public, int(l.bytes)+taskBytes
	free, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return public.TryAcquire(tx, bytes) }) // it does not wait
	if free {
		return bytes, true
	}
	ctx, cancel := env.WithTimeout(ctx, s.endpoint.kind.roomTime())
	defer cancel()
	if public.Acquire(ctx, bytes) != nil {
		return 0, false
	}
	return bytes, true
}

// sweep drops the questions and answers for which no caller can be waiting any more, until ctx ends.
// Otherwise a peer could hold its bytes for ever, by sending or reading very slowly.
func (s *server) sweep(ctx context.Context) error {
	kind := s.endpoint.kind
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(s.calls.Get(tx).open.Len() > 0)
			return nil
		})
		if err != nil {
			return err
		}
		if err := env.Sleep(ctx, kind.Within); err != nil {
			return err
		}
		for _, k := range s.calls.Load(ctx).open.All() {
			if env.Now(ctx).Sub(k.began) >= kind.callTime() {
				update(ctx, func(tx *stm.Tx) { s.drop(tx, k) })
			}
		}
	}
}
