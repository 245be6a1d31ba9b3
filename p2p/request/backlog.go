package request

import (
	"cmp"
	"context"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
	"github.com/synodkit/synod/stm/tmap"
)

// backlog has the calls that no session has taken yet, in a queue for each peer. A call's key is its
// place in the queue. A peer without such calls has no entry. No method waits.
type backlog[Q, A any] struct {
	queues *tmap.Map[p2p.PeerID, persist.Sorted[uint64, *call[Q, A]]]
}

func newBacklog[Q, A any]() *backlog[Q, A] {
	return &backlog[Q, A]{tmap.New[p2p.PeerID, persist.Sorted[uint64, *call[Q, A]]]().Label("request.backlog")}
}

// add puts a call at the end of a peer's queue.
func (b *backlog[Q, A]) add(ctx context.Context, peer p2p.PeerID, c *call[Q, A]) {
	update(ctx, func(tx *stm.Tx) {
		queue, found := b.queues.Get(tx, peer)
		if !found {
			queue = persist.NewSorted[uint64, *call[Q, A]](cmp.Compare[uint64])
		}
		last, _, _ := queue.Last()
		b.queues.Set(tx, peer, queue.Set(last+1, c))
		c.place.Set(tx, last+1)
	})
}

// withdraw removes a call, and reports whether it was still there.
func (b *backlog[Q, A]) withdraw(ctx context.Context, peer p2p.PeerID, c *call[Q, A]) bool {
	withdrawn, _ := stm.Query(ctx, func(tx *stm.Tx) bool {
		if c.place.Get(tx) == 0 {
			return false
		}
		b.remove(tx, peer, c)
		return true
	})
	return withdrawn
}

func (b *backlog[Q, A]) has(tx *stm.Tx, peer p2p.PeerID) bool {
	_, found := b.queues.Get(tx, peer)
	return found
}

// take removes and returns the oldest call to a peer, which must have one.
func (b *backlog[Q, A]) take(tx *stm.Tx, peer p2p.PeerID) *call[Q, A] {
	queue, _ := b.queues.Get(tx, peer)
	_, c, _ := queue.First()
	b.remove(tx, peer, c)
	return c
}

func (b *backlog[Q, A]) remove(tx *stm.Tx, peer p2p.PeerID, c *call[Q, A]) {
	queue, _ := b.queues.Get(tx, peer)
	queue = queue.Delete(c.place.Get(tx))
	c.place.Set(tx, 0)
	if queue.Len() == 0 {
		b.queues.Delete(tx, peer)
		return
	}
	b.queues.Set(tx, peer, queue)
}
