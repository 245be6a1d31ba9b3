package topic

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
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

// reportEvery makes a feed that sends little report too, or a slow peer would show no progress within stallAfter.
const reportEvery = windowTime / 2

// MissedError says that a peer was not sent some messages, because it was too slow or its session has ended.
// It may have got them from other nodes.
type MissedError struct {
	Messages uint64
	ended    bool
}

// Error gives the number of messages and the cause.
func (e *MissedError) Error() string {
	if e.ended {
		return fmt.Sprintf("topic: the peer has missed %d messages, since its session ended before they were sent", e.Messages)
	}
	return fmt.Sprintf("topic: the peer has missed %d messages, since it was more than %d messages or %d MiB behind",
		e.Messages, backlogMax, heldBytesMax>>20)
}

// feed is the facts.Source of one session. Only that session's task changes it.
type feed struct {
	outbox     *outbox
	conn       p2p.Conn
	next       uint64 // the number after the last message that was sent
	unreported volume
	reportedAt time.Time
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
	now := env.Now(ctx)
	much := f.unreported.messages >= reportAfter || f.unreported.bytes >= reportAfterBytes
	if missed > 0 || much || now.Sub(f.reportedAt) >= reportEvery {
		f.unreported, f.reportedAt = volume{}, now
		stm.Commit(ctx, func(tx *stm.Tx) { f.report(tx, missed) })
		f.noteMissed(ctx, MissedError{Messages: missed})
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
	missed := stm.Peek(ctx, func(tx *stm.Tx) uint64 {
		o.remove(tx, f)
		o.settle(tx)
		return shortfall(f.next, o.firstKept(tx))
	})
	f.noteMissed(ctx, MissedError{Messages: missed, ended: true})
}

func (f *feed) noteMissed(ctx context.Context, missed MissedError) {
	if missed.Messages == 0 {
		return
	}
	stm.Commit(ctx, func(tx *stm.Tx) { f.outbox.missed.Set(tx, f.outbox.missed.Get(tx)+missed.Messages) })
	if f.conn.Failed != nil {
		f.conn.Failed(ctx, &missed)
	}
}
