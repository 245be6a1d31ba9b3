package topic

import (
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const (
	// A publisher may be this far ahead of its fastest peer. That is a small part of the backlog, since several
	// publishers share it and the other peers need the rest. Relayed messages do not count, or one node's loop
	// would keep all other nodes from publishing.
	leadMax      = 256
	leadBytesMax = 1 << 20

	stallAfter = time.Second      // without progress of any peer
	waitMax    = 10 * time.Second // of one call, since a peer may make ever so little progress
)

// pace is all that a waiting publisher reads, so that other messages do not wake it.
type pace struct {
	ahead   bool      // even the fastest peer lacks too many of the published messages
	movedAt time.Time // when a peer has last made progress
	stalled bool      // a publisher has waited in vain since then, so the next need not
}

// awaitRoom retries while a further message should wait. The call of Publish began at the given time.
func (o *outbox) awaitRoom(tx *stm.Tx, began time.Time) {
	p := o.pace.Get(tx)
	if !p.ahead || p.stalled || env.Reached(tx, began.Add(waitMax)) {
		return
	}
	tx.Check(env.Reached(tx, began.Add(stallAfter)) && env.Reached(tx, p.movedAt.Add(stallAfter)))
	p.stalled = true
	o.pace.Set(tx, p)
}

// noteProgress counts that of any peer, since the one that is furthest may be stuck while another catches up.
func (o *outbox) noteProgress(tx *stm.Tx) {
	o.pace.Set(tx, pace{ahead: o.pace.Get(tx).ahead, movedAt: env.Time(tx)})
}

func (o *outbox) updatePace(tx *stm.Tx) {
	lead, p := o.lead(tx), o.pace.Get(tx)
	if ahead := lead.messages >= leadMax || lead.bytes >= leadBytesMax; ahead != p.ahead {
		p.ahead = ahead
		o.pace.Set(tx, p)
	}
}

// lead returns the held messages of this node that the fastest peer has not been sent. It is zero without peers.
func (o *outbox) lead(tx *stm.Tx) volume {
	log, cursors := o.log.Get(tx), o.cursors.Get(tx)
	next := log.entries.Lo()
	for _, c := range cursors {
		next = max(next, c.next)
	}
	unsent, held := log.entries.Get(next)
	if !held || len(cursors) == 0 {
		return volume{}
	}
	sent := unsent.publishedBefore
	return volume{log.published.messages - sent.messages, log.published.bytes - sent.bytes}
}
