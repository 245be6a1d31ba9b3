package mempool

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// attempt is one try to commit a move.
type attempt struct {
	seen uint64 // the last ticket validated
	hold bool   // if there are later ones, let no more come
}

// outcome is what a move did, or what came before it could.
type outcome[X any] struct {
	arrived []slot[X] // none of the rest has happened

	next   uint64      // ticket
	notRun []*local[X] // what unparsed.notRun becomes

	included, refused, revived, entered, queued []fate[X]
	stats                                       Stats
	pending                                     int
}

// fate is what a move made of a transaction.
type fate[X any] struct {
	*record[X]
	news  bool   // it stood elsewhere before
	place string // that it had, if it was pending or queued
}

// commit changes the pool in one transaction, unless something was added that the pass has not seen.
func (t *syncer[S, X]) commit(ctx context.Context, m *move[S, X], q *pass[S, X], a attempt) (outcome[X], error) {
	return stm.Atomically(ctx, func(tx *stm.Tx) (out outcome[X], _ error) {
		cur := t.p.content.Get(tx)
		for ticket, it := range cur.order.From(a.seen + 1) {
			out.arrived = append(out.arrived, slot[X]{ticket, it})
		}
		if out.arrived != nil {
			if a.hold {
				held := *cur
				held.hold = true
				t.p.content.Set(tx, &held)
			}
			return out, nil
		}
		t.record(tx, m, q, &out)
		out.notRun = t.reviewUnparsed(tx, m)
		t.noteProgress(tx, m.fragment)
		t.p.advance(tx, m.fragment, t.missed, out.included)
		if !m.recordsAll(&t.p.cfg.Limits) {
			t.p.nextGeneration(tx)
		}
		t.p.content.Set(tx, &content[S, X]{
			tip: m.event.To, base: m.state, state: q.state, order: q.order(cur.next), size: q.size, lanes: q.lanes.plus(q.held),
			next: cur.next, added: cur.added + uint64(len(out.entered)), floors: m.floors,
		})
		if t.p.sequencer != nil && t.p.gaps.Get(tx).size.count > 0 { // a block may have filled a gap
			t.p.requestPromotion(tx)
		}
		out.pending, out.next = q.size.count, cur.next
		out.count(t.p.totals.Get(tx))
		t.p.totals.Set(tx, out.stats)
		return out, nil
	})
}

// record writes what the move means for each transaction.
func (t *syncer[S, X]) record(tx *stm.Tx, m *move[S, X], q *pass[S, X], out *outcome[X]) {
	for _, p := range m.lost {
		r := t.p.index.find(tx, p.id)
		if r == nil || r.stage != Included || r.at() != p.at {
			continue
		}
		if r.local == nil {
			t.p.index.forget(tx, p.id)
		} else { // it became local meanwhile: the next move learns of it and tries it
			t.put(tx, record[X]{id: p.id, stage: Refused, end: refusedAt(p.id, m.event.To, errGone)})
		}
	}
	out.included = make([]fate[X], 0, len(m.ids))
	for i, id := range m.ids {
		if i%preloadMax == 0 {
			t.p.index.preload(tx, len(m.ids)-i, func(k int) *chain.Hash { return &m.ids[i+k] })
		}
		if i < len(m.ids)-t.p.cfg.Limits.HistoryMax && t.p.index.find(tx, id) == nil {
			continue // it would be forgotten at once
		}
		out.included = append(out.included, t.put(tx, record[X]{id: id, stage: Included, end: m.included[id]}))
	}
	decided := map[*bid[X]]bool{}
	for _, s := range q.revived {
		f := t.put(tx, record[X]{id: s.id, stage: Pending, item: s.item})
		if b := m.bidOf(s.item); b != nil {
			decided[b], f.news = true, true
			if s.lane == "" { // as if it had found room at once
				t.p.own.Set(tx, max(t.p.own.Get(tx), s.ticket))
			}
			answered := *f.record // the index has the original
			answered.local = t.answer(tx, b, true, nil)
			f.record = &answered
			out.entered = append(out.entered, f)
		} else {
			out.revived = append(out.revived, f)
		}
	}
	for _, r := range q.refused {
		if b := m.bidOf(r.item); b != nil {
			decided[b] = true
			t.answer(tx, b, false, r.err)
			continue
		}
		if f, ok := t.demote(tx, m, r); ok {
			out.queued = append(out.queued, f)
			continue
		}
		at := m.event.To
		// At the first move all entries are aside, but none has a tip yet, and a zero one would end it at once.
		if t.kept.aside[r.item.id] != nil && m.event.Removed == 0 && !m.blind && !m.first {
			at = t.p.index.find(tx, r.item.id).at() // since then
		}
		out.refused = append(out.refused, t.put(tx, t.refusedRecord(tx, r.item.id, &verdict{at, r.err})))
	}
	for _, b := range m.bids {
		if !decided[b] {
			t.answer(tx, b, false, nil)
		}
	}
}

// put sets a record, which stays local if it was.
func (t *syncer[S, X]) put(tx *stm.Tx, r record[X]) fate[X] {
	was := t.p.index.replace(tx, &r)
	if r.local != nil && r.mayHaveRun() != was.mayHaveRun() {
		t.p.journal.mark(tx, r.local, r.mayHaveRun())
	}
	if was != nil && was.stage == Queued {
		t.p.gaps.Set(tx, t.p.gaps.Get(tx).without(t.p.sequence(was.item)))
	}
	if r.stage == Pending {
		t.p.index.occupy(tx, r.item)
	} else if was != nil && was.item != nil {
		t.p.index.vacate(tx, was.item)
	}
	f := fate[X]{record: &r, news: was != nil && was.stage != r.stage}
	if was != nil && was.item != nil {
		f.place = was.item.traits.Place
	}
	return f
}

// count adds the outcome to the counts so far.
func (o *outcome[X]) count(st Stats) {
	st.Returned += uint64(len(o.revived))
	for _, f := range o.included {
		if f.news {
			st.Included++
		}
	}
	for _, f := range o.refused {
		switch {
		case isFull(f.err()):
			st.Dropped++
		case f.news:
			st.Refused++
		}
	}
	o.stats = st
}
