package topic

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
)

// A feed reports to the outbox only after this much, so that a single message costs no further transaction
// for each peer. Both must stay below the publisher's lead, or it would wait for a report that never comes.
const (
	reportAfter      = leadMax / 4
	reportAfterBytes = 32 << 10
)

// MissedError says that a peer was not sent some messages, because it was too slow. It may have got them
// from other nodes.
type MissedError struct{ Messages uint64 }

// Error gives the number of messages and the limits.
func (e *MissedError) Error() string {
	return fmt.Sprintf("topic: the peer has missed %d messages, since it was more than %d messages or %d MiB behind",
		e.Messages, backlogMax, heldBytesMax>>20)
}

// feed is the facts.Source of one session. Only that session's task changes it.
type feed struct {
	outbox     *outbox
	conn       p2p.Conn
	next       uint64 // the number after the last message that was sent
	unreported volume
}

// serve sends one peer the kept messages and all later ones, until the session ends.
func (o *outbox) serve(ctx context.Context, c p2p.Conn) error {
	f := &feed{outbox: o, conn: c}
	f.next = stm.Peek(ctx, func(tx *stm.Tx) uint64 {
		first := o.firstKept(tx)
		o.cursors.Set(tx, append(slices.Clone(o.cursors.Get(tx)), cursor{feed: f, next: first}))
		o.settle(tx)
		return first
	})
	defer f.close(ctx)
	return facts.Serve(ctx, c.Tapped(func(s *p2p.Session, _ table.Step) error {
		if m, ok := s.Sending().(*facts.MsgFacts); ok {
			f.sent(ctx, m)
		}
		return nil
	}), f)
}

// From implements facts.Source.
func (f *feed) From(tx *stm.Tx, u facts.Urgency, at uint64) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		if u != facts.Urgent {
			return
		}
		entries, from := f.outbox.log.Get(tx).entries, max(at, f.next)
		if at > entries.Hi() { // of another life
			from = f.next
		}
		for n, e := range entries.From(from) {
			if !yield(n, e.raw) {
				return
			}
		}
	}
}

// Match implements facts.Source. A topic has no filters.
func (f *feed) Match(_, _ []byte) bool { return true }

// sent moves the feed behind some messages that are about to be written.
func (f *feed) sent(ctx context.Context, m *facts.MsgFacts) {
	missed := shortfall(f.next+uint64(len(m.Facts)), m.Next)
	f.next = m.Next
	for _, raw := range m.Facts {
		f.unreported.messages++
		f.unreported.bytes += uint64(len(raw))
	}
	if missed > 0 || f.unreported.messages >= reportAfter || f.unreported.bytes >= reportAfterBytes {
		f.unreported = volume{}
		stm.Commit(ctx, func(tx *stm.Tx) { f.report(tx, missed) })
		f.noteMissed(ctx, missed)
	}
}

func (f *feed) report(tx *stm.Tx, missed uint64) {
	o := f.outbox
	cursors := slices.Clone(o.cursors.Get(tx))
	for i, c := range cursors {
		if c.feed == f {
			cursors[i] = cursor{feed: f, next: f.next, missed: c.missed + missed}
		}
	}
	o.cursors.Set(tx, cursors)
	o.noteProgress(tx)
	o.settle(tx)
}

// close counts the unsent messages as missed, except those that the peer's next session would get.
func (f *feed) close(ctx context.Context) {
	o := f.outbox
	f.noteMissed(ctx, stm.Peek(ctx, func(tx *stm.Tx) uint64 {
		o.remove(tx, f)
		o.settle(tx)
		return shortfall(f.next, o.firstKept(tx))
	}))
}

func (f *feed) noteMissed(ctx context.Context, missed uint64) {
	if missed == 0 {
		return
	}
	stm.Commit(ctx, func(tx *stm.Tx) { f.outbox.missed.Set(tx, f.outbox.missed.Get(tx)+missed) })
	if f.conn.Failed != nil {
		f.conn.Failed(ctx, &MissedError{Messages: missed})
	}
}
