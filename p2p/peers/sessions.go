package peers

import (
	"cmp"
	"context"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Key names a session: at most one is open for each.
type Key struct {
	Peer     p2p.PeerID
	Protocol string       // the full identifier
	Role     table.Agency // ours
}

// Sessions is the set of open sessions.
type Sessions struct {
	open *stm.Var[persist.Sorted[Key, *p2p.Stream]] // pointers, since a stream need not be comparable
}

// NewSessions is the empty set.
func NewSessions() *Sessions {
	return &Sessions{stm.NewVar(persist.NewSorted[Key, *p2p.Stream](compareKeys)).Label("peers.sessions")}
}

// Enter puts a session's stream into the set. If one with the same key is there, it is supplanted: reset with p2p.CodeSupplanted, while
// its owner may still be running. leave takes the session out, unless it was supplanted; call it when the session has ended.
func (x *Sessions) Enter(ctx context.Context, key Key, s p2p.Stream) (leave func()) {
	shielded := env.WithoutCancel(ctx) // nothing here waits, and a session that ends must leave
	old, _ := stm.Query(shielded, func(tx *stm.Tx) *p2p.Stream {
		open := x.open.Get(tx)
		x.open.Set(tx, open.Set(key, &s))
		old, _ := open.Get(key)
		return old
	})
	if old != nil {
		(*old).Reset(p2p.CodeSupplanted)
	}
	return func() {
		_ = stm.Do(shielded, func(tx *stm.Tx) error {
			open := x.open.Get(tx)
			if current, _ := open.Get(key); current == &s {
				x.open.Set(tx, open.Delete(key))
			}
			return nil
		})
	}
}

// Open lists the sessions, sorted by peer, protocol and role.
func (x *Sessions) Open(tx *stm.Tx) []Key {
	var keys []Key
	for key := range x.open.Get(tx).All() {
		keys = append(keys, key)
	}
	return keys
}

// Reset resets the streams of all sessions with a peer.
func (x *Sessions) Reset(ctx context.Context, peer p2p.PeerID, code p2p.Code) {
	for key, stream := range x.open.Load(ctx).All() {
		if key.Peer == peer {
			(*stream).Reset(code)
		}
	}
}

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Peer, b.Peer), cmp.Compare(a.Protocol, b.Protocol), cmp.Compare(a.Role, b.Role))
}
