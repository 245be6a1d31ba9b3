package mempool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Sequencer is a [Ledger] whose senders number their transactions. A transaction for which Check
// returns [ErrEarly] is then [Queued] until the gap before it is filled.
//
// A queued transaction has paid nothing yet. Check should return ErrEarly only if the gap is small
// and the sender can afford the transaction: that bounds what one sender can queue.
type Sequencer[X any] interface {
	// Sequence returns the sender of x and its nonce, which grows by one with each transaction. The
	// sender is empty if x has no nonce. It is a pure function.
	Sequence(x X) (sender string, nonce uint64)
}

// sequence is a sender's nonce. The queue holds at most one transaction for each.
type sequence struct {
	sender string
	nonce  uint64
}

func (s sequence) next() sequence { return sequence{s.sender, s.nonce + 1} }

func (p *pool[S, X]) sequence(it *item[X]) (s sequence) {
	if p.sequencer != nil {
		s.sender, s.nonce = p.sequencer.Sequence(it.x)
	}
	return s
}

// gaps is the queue of transactions that wait for an earlier nonce. It is immutable.
type gaps[X any] struct {
	items persist.Trie[sequence, *item[X]]
	size  share
	lanes lanes
}

func newGaps[X any]() gaps[X] {
	return gaps[X]{items: persist.NewTrie[sequence, *item[X]](func(s sequence) uint64 { return persist.HashString(s.sender) + s.nonce })}
}

func (it *item[X]) queuedSize() share { return share{count: 1, bytes: len(it.raw)} }

func (g gaps[X]) with(at sequence, it *item[X]) gaps[X] {
	return gaps[X]{g.items.Set(at, it), g.size.plus(it.queuedSize()), g.lanes.with(it.lane, it.queuedSize())}
}

func (g gaps[X]) without(at sequence) gaps[X] {
	if it, ok := g.items.Get(at); ok {
		g.items, g.size = g.items.Delete(at), g.size.minus(it.queuedSize())
		if it.lane != "" {
			g.lanes = g.lanes.plus(map[string]share{it.lane: share{}.minus(it.queuedSize())})
		}
	}
	return g
}

// holdsBefore reports whether the previous nonce is queued.
func (g gaps[X]) holdsBefore(at sequence) bool {
	_, ok := g.items.Get(sequence{at.sender, at.nonce - 1})
	return ok && at.nonce > 0 // nonce 0 would wrap around to the greatest one
}

// localAgeMax returns the number of blocks after which a local transaction expires from this queue.
func (g gaps[X]) localAgeMax(l *Limits) int {
	// A queued local transaction takes room in the queue and in the journal, so the smaller one counts.
	crowded := g.size.count > min(l.QueueMax, l.LocalMax)/2 || g.size.bytes > min(l.QueueBytesMax, l.BytesMax)/2
	if crowded {
		return min(l.LocalQueueAgeMax, l.CrowdedQueueAgeMax)
	}
	return l.LocalQueueAgeMax
}

// fits reports whether there is room for it. Peers share half of the queue, as they share the pool.
func (g gaps[X]) fits(l *Limits, it *item[X]) bool {
	remote := Limits{RemoteMax: l.QueueMax / 2, RemoteBytesMax: l.QueueBytesMax / 2}
	return g.size.plus(it.queuedSize()).within(share{count: l.QueueMax, bytes: l.QueueBytesMax}) &&
		(it.lane == "" || remote.admits(g.lanes.all, g.lanes.of(it.lane), it.queuedSize()))
}

// sorted returns the occupied nonces, the lowest first.
func (g gaps[X]) sorted() (out []sequence) {
	for at := range g.items.All() {
		out = append(out, at)
	}
	slices.SortFunc(out, func(a, b sequence) int { return cmp.Or(cmp.Compare(a.nonce, b.nonce), cmp.Compare(a.sender, b.sender)) })
	return out
}

// errRival says that a valid transaction has a rival in the queue. It never leaves the package.
var errRival = errors.New("mempool: another transaction with this nonce is queued")

// rival returns the queued transaction with the nonce of it, or nil.
func (p *pool[S, X]) rival(g gaps[X], it *item[X]) *item[X] {
	if g.size.count == 0 {
		return nil
	}
	rival, _ := g.items.Get(p.sequence(it))
	return rival
}

// enqueue is the way in for a transaction that could not be appended because of cause. If the queue
// is not for it either, enqueue returns cause and false.
func (a *admission[S, X]) enqueue(ctx context.Context, cause error) (_ *local[X], decided bool, _ error) {
	// A full pool refuses without the ledger's verdict, but the queue has room of its own.
	mayQueue := errors.Is(cause, ErrEarly) || cause == errRival || errors.Is(cause, ErrFull)
	if !mayQueue {
		return nil, false, cause
	}
	at := a.p.sequence(a.item)
	if at.sender == "" {
		return nil, false, cause
	}
	var events []Event
	l, err := stm.Atomically(ctx, func(tx *stm.Tx) (l *local[X], err error) {
		decided = true
		if a.p.failed.Get(tx) != nil || a.p.Has(tx, a.id) { // run answers for both
			return nil, errAgain
		}
		// Check again inside this transaction. A predecessor that was appended since the first check
		// has not seen this one in the queue, and would not wake it.
		_, err = a.check(a.p.content.Get(tx).state)
		switch {
		case isLocal(err):
			return nil, err
		case errors.Is(err, ErrEarly), err == nil && a.p.rival(a.p.gaps.Get(tx), a.item) != nil:
			l, events, err = a.park(tx, at, err)
			return l, err
		case !isFull(cause): // the pool has changed since
			return nil, errAgain
		}
		decided = false // the pool is full, so the caller may bid for room
		return nil, cause
	})
	if err == nil {
		for _, e := range events {
			a.p.cfg.Tracer.Emit(ctx, e)
		}
	}
	return l, decided, err
}

// park puts the transaction into the queue, in the place of a cheaper one with its nonce. early is
// the ledger's refusal, or nil if the gap has just been filled.
func (a *admission[S, X]) park(tx *stm.Tx, at sequence, early error) (l *local[X], events []Event, err error) {
	p, limits := a.p, &a.p.cfg.Limits
	g, tip := p.gaps.Get(tx), p.content.Get(tx).tip
	rival := p.rival(g, a.item)
	if rival != nil && a.item.traits.Value < takes(rival.traits.Value) {
		return nil, nil, &RefusedError{a.id, fmt.Errorf("%w: its value is %d, replacing %x needs %d",
			ErrUnderpriced, a.item.traits.Value, rival.id[:4], takes(rival.traits.Value))}
	}
	g = g.without(at) // a replacement can use the room of its rival
	// The queue may be over its limits, or a lane over its share, and neither may keep a fee from being raised.
	// The journal bounds the replacements of local clients.
	swaps := rival != nil && (a.own || a.size <= len(rival.raw))
	if !swaps && !g.fits(limits, a.item) {
		if !a.own && early != nil { // ErrFull would stall the session that may bring the missing nonce
			return nil, nil, early
		}
		return nil, nil, fmt.Errorf("%w: the queue for nonce gaps has %d transactions and %d bytes, limits are %d and %d",
			ErrFull, g.size.count, g.size.bytes, limits.QueueMax, limits.QueueBytesMax)
	}
	if a.own {
		if err := p.journal.reserveFor(tx, a.size, rival != nil); err != nil {
			return nil, nil, err
		}
		l = p.journal.write(tx, a.item)
	}
	if rival != nil {
		r := &record[X]{id: rival.id, stage: Refused, local: p.index.find(tx, rival.id).local}
		r.end = refusedAt(rival.id, tip, replacedBy(a.item))
		if r.local != nil { // the sync task learns of its journal entry, and ends that later
			p.index.put(tx, r)
			_, _ = p.late.Put(tx, r.local) // never full, never closed
		} else {
			p.index.forget(tx, r.id)
		}
		events = append(events, Event{Stage: Refused, ID: r.id, Local: r.local != nil, Tip: tip, Err: r.err()})
	}
	p.gaps.Set(tx, g.with(at, a.item))
	p.index.put(tx, &record[X]{id: a.id, stage: Queued, item: a.item, local: l})
	return l, append(events, Event{Stage: Queued, ID: a.id, Local: a.own, Bytes: a.size, Tip: tip}), nil
}

func replacedBy[X any](it *item[X]) error { return fmt.Errorf("%w by %x", ErrReplaced, it.id[:4]) }

// wakeSuccessor tells the sync task if a queued transaction has waited for it.
func (p *pool[S, X]) wakeSuccessor(tx *stm.Tx, it *item[X]) {
	if g := p.gaps.Get(tx); g.size.count > 0 {
		next := p.sequence(it).next()
		if _, waits := g.items.Get(next); waits {
			_, _ = p.unblocked.Put(tx, next) // never full, never closed
			p.requestPromotion(tx)
		}
	}
}
