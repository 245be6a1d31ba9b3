package mempool

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// Anew is the lane for a peer that has just begun to ask for what is pending: it may have lost all that it brought before.
func (l Lane[S, X]) Anew(tx *stm.Tx) Lane[S, X] {
	l.since = l.pool.content.Get(tx).next
	return l
}

// After is Pool.After, but that what the peer need not be told of has no bytes: what it has brought since [Lane.Anew]. Of what has returned from a block it is
// told, since it may have given that up.
func (l Lane[S, X]) After(tx *stm.Tx, ticket uint64) (next uint64, id chain.Hash, bytes int, ok bool) {
	switch next, it := l.pool.content.Get(tx).after(ticket); {
	case it == nil:
		return 0, id, 0, false
	case it.lane == l.name && it.first == next && next >= l.since:
		return next, it.id, 0, true
	default:
		return next, it.id, len(it.raw), true
	}
}

// Urgent reports whether a transaction was added after that ticket that came by no lane, a local client's say: nobody else tells the peer of it.
func (l Lane[S, X]) Urgent(tx *stm.Tx, ticket uint64) bool { return l.pool.own.Get(tx) > ticket }

// Bytes is Pool.Bytes.
func (l Lane[S, X]) Bytes(tx *stm.Tx, id chain.Hash) ([]byte, bool) { return l.pool.Bytes(tx, id) }
