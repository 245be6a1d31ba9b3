package mempool

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

func (p *pool[S, X]) Submit(ctx context.Context, raw []byte) (chain.Hash, error) {
	a := admission[S, X]{p: p, id: chain.HashOf(raw), size: len(raw), own: true}
	l, err := a.run(ctx, raw)
	if err != nil || l == nil {
		return a.id, p.unlessIncluded(ctx, a.id, raw, err)
	}
	return a.id, p.awaitDurable(ctx, l)
}

func (p *pool[S, X]) Offer(ctx context.Context, raw []byte) error { return p.Lane("").Offer(ctx, raw) }

// admission is one transaction on its way into the pool.
type admission[S, X any] struct {
	p    *pool[S, X]
	id   chain.Hash
	size int
	own  bool     // of a local client
	lane string   // of a remote peer
	item *item[X] // nil until it is parsed
	bid  *bid[X]  // the last one that it has posted

	replaces bool // it has found the journal full, and is worth enough to replace another
}

// look is what an admission finds.
type look[S, X any] struct {
	settled bool
	local   *local[X]      // its place in the journal, if it has one
	content *content[S, X] // what it is to be appended to
}

// optimistMax is how often an admission validates outside the transaction that appends, and finds that somebody was faster, before it validates
// inside: then it cannot lose any more.
const optimistMax = 8

func (a *admission[S, X]) run(ctx context.Context, raw []byte) (*local[X], error) {
	if most := a.p.cfg.Limits.TxBytesMax; a.size > most {
		return nil, &MalformedError{a.id, fmt.Errorf("%d bytes, at most %d", a.size, most)}
	}
	for waited := false; ; {
		var before promotions
		if a.p.sequencer != nil && !waited {
			before = a.p.progress.Load(ctx)
		}
		at, err := stm.Atomically(ctx, a.firstLook)
		if isFull(err) && !a.replaces && a.isReplacement(ctx, raw) {
			a.replaces = true
			continue
		}
		if err != nil || at.settled {
			return at.local, err
		}
		if a.item == nil {
			if err := a.parse(raw, at.content.tip); err != nil {
				return nil, err
			}
		}
		if a.item.traits.expiredAt(at.content.tip.Point.Slot + 1) {
			return nil, a.refuseExpired(at.content.state)
		}
		l, err := a.enter(ctx, at.content)
		decided := err == nil
		if !decided {
			l, decided, err = a.enqueue(ctx, err)
		}
		if before.done < before.requested && (errors.Is(err, ErrFull) || errors.Is(err, ErrRefused)) {
			waited, err = true, a.p.awaitPromotions(ctx, before.requested) // its predecessors may be about to leave the queue
		}
		if !decided && a.p.describer != nil && (errors.Is(err, ErrFull) || errors.Is(err, ErrRefused)) {
			l, err = a.contest(ctx, err)
		}
		if isLocal(err) {
			err = a.p.failLocally(ctx, at.content, err)
		}
		if err != errAgain {
			return l, err
		}
	}
}

func (a *admission[S, X]) parse(raw []byte, tip chain.Tip) error {
	raw = bytes.Clone(raw)
	x, err := a.p.cfg.Ledger.Parse(raw)
	if isLocal(err) { // other nodes may take the transaction, so its client must not be told that it is malformed
		return err
	}
	if err != nil {
		return &MalformedError{a.id, err}
	}
	a.item = a.p.newItem(item[X]{id: a.id, raw: raw, x: x, lane: a.lane, born: tip.BlockNo})
	return nil
}

// enter validates on content c, or what it has become, and appends.
func (a *admission[S, X]) enter(ctx context.Context, c *content[S, X]) (*local[X], error) {
	for range optimistMax {
		at, err := a.try(ctx, c)
		if err != nil || at.settled {
			return at.local, err
		}
		c = at.content
	}
	at, err := stm.Atomically(ctx, func(tx *stm.Tx) (look[S, X], error) {
		at, err := a.look(tx)
		if err != nil || at.settled {
			return at, err
		}
		state, err := a.check(at.content.state)
		if err != nil {
			return at, err
		}
		return a.append(tx, at.content, state)
	})
	a.trace(ctx, at, err)
	return at.local, err
}

// try validates outside a transaction, and appends, or is refused, if the pool is still the same. If not, it gives what that is now.
func (a *admission[S, X]) try(ctx context.Context, was *content[S, X]) (look[S, X], error) {
	state, refused := a.check(was.state)
	at, err := stm.Atomically(ctx, func(tx *stm.Tx) (look[S, X], error) {
		at, err := a.look(tx)
		if err != nil || at.settled || at.content != was {
			return at, err
		}
		if refused != nil {
			return at, refused
		}
		return a.append(tx, was, state)
	})
	a.trace(ctx, at, err)
	return at, err
}

func (a *admission[S, X]) check(s S) (S, error) {
	state, err := a.p.cfg.Ledger.Check(s, a.item.x)
	if err != nil && !isLocal(err) {
		err = &RefusedError{a.id, err}
	}
	return state, err
}

// refuseExpired prefers the ledger's reason, if that has one.
func (a *admission[S, X]) refuseExpired(s S) error {
	if _, err := a.check(s); errors.Is(err, ErrRefused) && !errors.Is(err, ErrEarly) {
		return err
	}
	return &RefusedError{a.id, errTooLate}
}

// firstLook is look before validation. A Describer's transaction goes on without room, since it may
// be worth more than another.
func (a *admission[S, X]) firstLook(tx *stm.Tx) (look[S, X], error) {
	return a.inspect(tx, a.p.describer == nil)
}

// look finds out what is left to do. What costs nothing it does.
func (a *admission[S, X]) look(tx *stm.Tx) (look[S, X], error) { return a.inspect(tx, true) }

func (a *admission[S, X]) inspect(tx *stm.Tx, needsRoom bool) (look[S, X], error) {
	var out look[S, X]
	if err := a.p.failed.Get(tx); err != nil {
		return out, err
	}
	r, c := a.p.index.find(tx, a.id), a.p.content.Get(tx)
	if r != nil && (r.stage != Refused || r.local != nil) {
		return a.known(tx, r, c)
	}
	tx.Check(!c.hold)
	if needsRoom && !a.p.room(c, a.lane, a.need()) {
		return out, full(c, a.lane)
	}
	if a.own && (needsRoom || !a.replaces) { // a replacement gets its entry by a bid, or in the queue
		if _, err := a.p.journalRoom(tx, c, a.size); err != nil {
			return out, err
		}
	}
	out.content = c
	return out, nil
}

// need is what it takes of the limits, as far as that is known.
func (a *admission[S, X]) need() share {
	if a.item != nil {
		return a.item.size()
	}
	return share{1, a.size, 0}
}

// known settles what the pool has or had before.
func (a *admission[S, X]) known(tx *stm.Tx, r *record[X], c *content[S, X]) (look[S, X], error) {
	out := look[S, X]{settled: true, local: r.local}
	switch {
	case r.stage == Refused: // a local one, kept until the ledger takes it
		return out, r.err()
	case !a.own:
		return out, fmt.Errorf("%w: %x", ErrKnown, a.id[:4])
	case r.local != nil:
		return out, nil
	case r.stage == Included && (a.p.cfg.Final || deep(c.tip, r.at(), a.p.cfg.K)):
		return out, nil
	}
	up, it := *r, r.item
	if it == nil {
		it = a.item
	}
	if it == nil {
		return look[S, X]{content: c}, nil
	}
	var err error
	if up.local, err = a.p.journal.enter(tx, it); err != nil {
		return out, err
	}
	if r.stage == Included {
		_, _ = a.p.late.Put(tx, up.local) // never full, never closed
		a.p.journal.mark(tx, up.local, true)
		a.p.noteRan(tx, it, r.at())
	}
	a.p.index.put(tx, &up)
	out.local = up.local
	return out, nil
}

// deep reports whether a block is so deep below a tip that it cannot be rolled back any more.
func deep(tip, at chain.Tip, k int) bool {
	return tip.BlockNo >= at.BlockNo && tip.BlockNo-at.BlockNo >= chain.BlockNo(k)
}

// append adds the transaction behind content c, which gives state.
func (a *admission[S, X]) append(tx *stm.Tx, c *content[S, X], state S) (look[S, X], error) {
	out := look[S, X]{settled: true, content: c}
	if a.p.rival(a.p.gaps.Get(tx), a.item) != nil { // about to be promoted: enqueue compares the two
		return out, errRival
	}
	if a.own {
		var err error
		if out.local, err = a.p.journalPending(tx, c, a.item); err != nil {
			return out, err
		}
	}
	a.p.extend(tx, c, a.item, state)
	a.p.wakeSuccessor(tx, a.item)
	a.p.index.put(tx, &record[X]{id: a.id, stage: Pending, item: a.item, local: out.local})
	a.p.index.occupy(tx, a.item)
	return out, nil
}

// extend puts an item behind content c, which gives state.
func (p *pool[S, X]) extend(tx *stm.Tx, c *content[S, X], it *item[X], state S) {
	if it.lane == "" {
		p.own.Set(tx, c.next)
	}
	it.first = c.next // nobody else has it yet
	next := *c
	next.state, next.order = state, c.order.Set(c.next, it)
	next.size, next.next, next.added = c.size.plus(it.size()), c.next+1, c.added+1
	next.lanes = c.lanes.with(it.lane, it.size())
	p.content.Set(tx, &next)
}

// trace stays out of its callers, whose frames would grow by the event on every client's stack.
//
//go:noinline
func (a *admission[S, X]) trace(ctx context.Context, at look[S, X], err error) {
	if err == nil && at.settled && at.content != nil {
		a.p.cfg.Tracer.Emit(ctx, Event{Stage: Pending, ID: a.id, Local: a.own, Bytes: a.size, Tip: at.content.tip})
	}
}
