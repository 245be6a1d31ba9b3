package rule

import (
	"cmp"
	"fmt"
	"slices"
)

// A view is what one process of a model has received: a mark for each fact.
const (
	markReceived = 1    // higher marks also give the place in the order of arrival
	markOffered  = 0x80 // a bit: sent to the process as a message, although its author has not said it
	viewMin      = 32
)

// receipt locates the mark of a fact in every view.
type receipt struct {
	index  int    // from 1; 0: no view has a mark yet
	absent uint64 // the instant at which the fact was found not to have arrived

	trial     byte // the mark during a trial, which has no view in the vector
	trialStep uint64
}

// partial reports whether tx sees only what has arrived, rather than all that was said.
func (s *Space) partial(tx *Tx) bool { return tx.acting && s.vec.partial }

func (s *Space) markOf(r *receipt) byte {
	switch {
	case r.index > 0:
		return s.view[r.index-1]
	case r.trialStep == s.vec.now.step:
		return r.trial
	}
	return 0
}

func (s *Space) setMark(r *receipt, mark byte) {
	if s.view == nil {
		r.trial, r.trialStep = mark, s.vec.now.step
		return
	}
	if r.index == 0 {
		if s.vec.marks == len(s.view) {
			panic(tooSmall{viewRoom, len(s.view)})
		}
		s.vec.marks++
		r.index = s.vec.marks
	}
	s.view[r.index-1] = mark
}

// rank is 0 for a fact that has not been received.
func (s *Space) rank(r *receipt) byte { return s.markOf(r) &^ markOffered }

func (s *Space) setRank(r *receipt, rank byte) {
	if s.vec.now.records() {
		s.setMark(r, s.markOf(r)&markOffered|rank)
	}
}

// arrived reports whether a fact that exists has been received, and chooses if that is still open.
func (s *Space) arrived(e *entry) bool {
	now, r := &s.vec.now, &e.receipt
	switch {
	case s.rank(r) != 0:
		return true
	case r.absent == now.instant:
		return false
	case now.flip(true, now.odds(e, now.arrival)):
		s.setRank(r, markReceived)
		return true
	case now.records():
		r.absent = now.instant
	}
	return false
}

// byArrival sorts received entries. Those sorted earlier keep their places; the rest follow in any order.
func byArrival(s *Space, es []*entry) {
	if len(es)+markReceived >= markOffered {
		panic(overLimit(fmt.Sprintf("rule: a query returns %d facts or values; a model orders at most %d", len(es), markOffered-markReceived-1)))
	}
	place := func(e *entry) byte {
		if rank := s.rank(&e.receipt); rank > markReceived {
			return rank
		}
		return markOffered
	}
	sortStable(es, func(a, b *entry) int { return cmp.Compare(place(a), place(b)) })
	for i := range es {
		if place(es[i]) == markOffered {
			k := i + s.vec.now.pick(len(es)-i)
			es[i], es[k] = es[k], es[i]
			s.setRank(&es[i].receipt, byte(markReceived+1+i))
		}
	}
}

// visible returns the row of a slot, or nil if the process has forgotten it.
func (p *modelPool) visible(tx *Tx, slot slotID) *row {
	if tx.acting && p.pruned(tx, slot) {
		return nil
	}
	return p.dense.row(slot)
}

// exists reports whether the process could receive e.
func (p *modelPool) exists(tx *Tx, r *row, e *entry) bool {
	return e.forged || p.dense.said(tx, r, e.author) == e || e.index > 0 && p.sp.markOf(&e.receipt)&markOffered != 0 ||
		!tx.acting && p.hasLost(e)
}

// receives reports whether tx sees e, which exists.
func (p *modelPool) receives(tx *Tx, e *entry) bool {
	return !p.sp.partial(tx) || e.author == p.sp.self || p.sp.arrived(e)
}

// receivesAny reports whether tx sees one of es, which exist. No more arrive than the answer needs.
func (p *modelPool) receivesAny(tx *Tx, es []*entry) bool {
	return slices.ContainsFunc(es, func(e *entry) bool { return e.author == p.sp.self || p.sp.rank(&e.receipt) != 0 }) ||
		slices.ContainsFunc(es, func(e *entry) bool { return p.receives(tx, e) })
}

func (p *modelPool) modelOwn(tx *Tx, slot slotID) (v valueID, ok bool) {
	if r := p.visible(tx, slot); r != nil {
		if e := p.dense.said(tx, r, p.sp.self); e != nil {
			return e.value, true
		}
		own := r.facts[p.sp.self]
		if !tx.acting {
			if i := slices.IndexFunc(own, p.hasLost); i >= 0 {
				return own[i].value, true
			}
		}
	}
	return v, false
}

func (p *modelPool) modelHas(tx *Tx, r *row, author Peer, v valueID) bool {
	if r == nil || author >= Peer(p.dense.authors) {
		return false
	}
	if p.dense.unlisted[author] {
		return !p.sp.partial(tx) || r.unnamed[author].absent != p.sp.vec.now.instant && p.receives(tx, p.dense.entry(r, author, v))
	}
	for _, e := range r.facts[author] {
		if p.exists(tx, r, e) && e.value == v {
			return p.receives(tx, e)
		}
	}
	return false
}

func (p *modelPool) modelWeight(tx *Tx, slot slotID, v valueID) (sum uint64) {
	r := p.visible(tx, slot)
	for a := range Peer(p.dense.authors) {
		if p.modelHas(tx, r, a, v) {
			sum += p.weight(a, slot)
		}
	}
	return sum
}

func (p *modelPool) modelWeightAny(tx *Tx, slots []slotID) (sum uint64) {
	rows := make([]*row, 0, 4)
	for _, slot := range slots {
		if r := p.visible(tx, slot); r != nil {
			rows = append(rows, r)
		}
	}
	for a := range Peer(p.dense.authors) {
		for _, r := range rows {
			if p.modelSpoke(tx, r, a) {
				sum += p.weight(a, r.slot)
				break
			}
		}
	}
	return sum
}

func (p *modelPool) modelSpoke(tx *Tx, r *row, author Peer) bool {
	if p.dense.unlisted[author] {
		return !p.sp.partial(tx) ||
			slices.ContainsFunc(r.facts[author], func(e *entry) bool { return p.sp.rank(&e.receipt) != 0 }) ||
			p.sp.arrived(&r.unnamed[author])
	}
	es := make([]*entry, 0, 4)
	for _, e := range r.facts[author] {
		if p.exists(tx, r, e) {
			if !p.sp.partial(tx) {
				return true
			}
			es = append(es, e)
		}
	}
	return p.receivesAny(tx, es)
}

func (p *modelPool) modelAuthors(authors []Peer, tx *Tx, slot slotID, v valueID) []Peer {
	r, es := p.visible(tx, slot), make([]*entry, 0, 8)
	for a := range Peer(p.dense.authors) {
		if (tx.acting || !p.dense.unlisted[a]) && p.modelHas(tx, r, a, v) {
			es = append(es, p.dense.entry(r, a, v))
		}
	}
	if p.sp.partial(tx) {
		byArrival(p.sp, es)
	}
	for _, e := range es {
		authors = append(authors, e.author)
	}
	return authors
}

func (p *modelPool) modelValues(vs []valueID, tx *Tx, slot slotID) []valueID {
	r := p.visible(tx, slot)
	if r == nil {
		return nil
	}
	facts, values := make([]*entry, 0, 16), make([]*entry, 0, 16)
	for a, unlisted := range p.dense.unlisted {
		if unlisted && tx.acting {
			p.needsList("a rule asks for the Values")
		}
		for _, e := range r.facts[a] {
			if !unlisted && p.exists(tx, r, e) {
				facts = append(facts, e)
				if !slices.Contains(values, e.first) {
					values = append(values, e.first)
				}
			}
		}
	}
	if p.sp.partial(tx) {
		values = slices.DeleteFunc(values, func(value *entry) bool {
			witnesses := make([]*entry, 0, 8)
			for _, e := range facts {
				if e.first == value {
					witnesses = append(witnesses, e)
				}
			}
			return !p.receivesAny(tx, witnesses)
		})
		byArrival(p.sp, values)
	}
	for _, e := range values {
		vs = append(vs, e.value)
	}
	return vs
}
