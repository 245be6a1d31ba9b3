package topic

import (
	"context"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/internal/recent"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

const (
	// backlogMax is how many messages are held for a connected peer that lacks them, however small Keep is. A
	// relay takes whole windows at once, and cannot make their publisher wait.
	backlogMax   = 8 * window
	heldBytesMax = 16 << 20

	// missedMax ends the session of a slow peer. That peer relays what it was sent long ago, so no number of
	// remembered IDs would be enough without this limit. With it, a message that the peer takes is at most
	// missedMax, backlogMax and two windows old, which leaves room for a second slow peer on the way back.
	missedMax = recent.Min / 4
)

// origin says how a node has come by a message.
type origin bool

const (
	relayed   origin = false
	published origin = true
)

// outbox holds the messages for peers. Unlike a facts.Pool it knows how far each peer is, so it holds more
// than Keep messages only while a peer lacks them.
type outbox struct {
	keep    int
	first   uint64 // the number of the first message
	log     *stm.Var[messageLog]
	cursors stm.Var[[]cursor] // immutable; one for each feed
	pace    stm.Var[pace]
	missed  stm.Var[uint64]
}

// messageLog is the held messages, by consecutive numbers.
type messageLog struct {
	entries   persist.Seq[entry]
	bytes     int
	published volume // by this node, ever
}

type entry struct {
	raw             []byte
	publishedBefore volume
}

type volume struct{ messages, bytes uint64 }

// cursor is how far a feed was at its latest report.
type cursor struct {
	feed         *feed
	next, missed uint64
}

// newOutbox begins its numbers with the time, as package facts asks of a source that has begun anew.
func newOutbox(ctx context.Context, keep int) *outbox {
	first := uint64(max(0, env.Now(ctx).UnixNano()))
	log := stm.NewVar(messageLog{entries: persist.NewSeq[entry](first)}).Label("topic.log")
	return &outbox{keep: keep, first: first, log: log}
}

// total returns how many messages were ever added.
func (o *outbox) total(tx *stm.Tx) uint64 { return o.log.Get(tx).entries.Hi() - o.first }

// kept returns how many of the newest messages a new peer gets.
func (o *outbox) kept(tx *stm.Tx) int { return min(o.keep, o.log.Get(tx).entries.Len()) }

// firstKept returns the number with which a new peer begins.
func (o *outbox) firstKept(tx *stm.Tx) uint64 { return o.log.Get(tx).entries.Hi() - uint64(o.kept(tx)) }

func (o *outbox) add(tx *stm.Tx, raw []byte, from origin) {
	log := o.log.Get(tx)
	log.entries = log.entries.Append(entry{raw, log.published})
	log.bytes += len(raw)
	if from == published {
		log.published.messages++
		log.published.bytes += uint64(len(raw))
	}
	o.log.Set(tx, log)
	o.resetSlowFeeds(tx)
	o.settle(tx)
}

// resetSlowFeeds ends the sessions that have missed more than missedMax. They cannot do that themselves, since
// they wait for their peers.
func (o *outbox) resetSlowFeeds(tx *stm.Tx) {
	oldest := o.log.Get(tx).entries.Lo()
	for _, c := range o.cursors.Get(tx) {
		if c.missed+shortfall(c.next, oldest) > missedMax {
			o.remove(tx, c.feed)
			tx.OnCommit(func() { c.feed.conn.Stream.Reset(p2p.CodeLimit) })
		}
	}
}

func (o *outbox) remove(tx *stm.Tx, f *feed) {
	o.cursors.Set(tx, slices.DeleteFunc(slices.Clone(o.cursors.Get(tx)), func(c cursor) bool { return c.feed == f }))
}

// settle must follow each change of the log or the cursors.
func (o *outbox) settle(tx *stm.Tx) {
	o.trim(tx)
	o.updatePace(tx)
}

// trim drops the messages that no peer needs, and the oldest beyond the limits.
func (o *outbox) trim(tx *stm.Tx) {
	needed := o.firstKept(tx)
	for _, c := range o.cursors.Get(tx) {
		needed = min(needed, c.next)
	}
	log := o.log.Get(tx)
	before := log.entries.Lo()
	for n := before; n < needed || log.entries.Len() > max(o.keep, backlogMax) || log.bytes > heldBytesMax; n++ {
		oldest, _ := log.entries.Get(n)
		log.entries, log.bytes = log.entries.Drop(n+1), log.bytes-len(oldest.raw)
	}
	if log.entries.Lo() != before { // a write wakes every feed
		o.log.Set(tx, log)
	}
}

// shortfall returns how far have is below want, or zero.
func shortfall(have, want uint64) uint64 { return want - min(have, want) }
