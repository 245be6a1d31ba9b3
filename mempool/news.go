package mempool

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

func (l peerLane[S, X]) Anew(tx *stm.Tx) peerLane[S, X] {
	l.since = l.pool.content.Get(tx).next
	return l
}

func (l peerLane[S, X]) After(tx *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool) {
	switch next, it := l.pool.content.Get(tx).after(ticket); {
	case it == nil:
		return 0, id, 0, false
	case it.lane == l.name && it.first == next && next >= l.since:
		return next, it.id, 0, true
	default:
		return next, it.id, len(it.raw), true
	}
}

func (l peerLane[S, X]) From(tx *stm.Tx, ticket uint64) string {
	if it, ok := l.pool.content.Get(tx).order.Get(ticket); ok {
		return it.lane
	}
	return ""
}

func (l peerLane[S, X]) Urgent(tx *stm.Tx, ticket uint64) bool { return l.pool.own.Get(tx) > ticket }

func (l peerLane[S, X]) Bytes(tx *stm.Tx, id chain.Hash) ([]byte, bool) { return l.pool.Bytes(tx, id) }
