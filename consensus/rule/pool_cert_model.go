package rule

import "slices"

// existing appends the facts of an author in r that the process could receive.
func (p *modelPool) existing(es []*entry, tx *Tx, r *row, author int) []*entry {
	for _, e := range r.facts[author] {
		if !p.dense.unlisted[author] && p.exists(tx, r, e) {
			es = append(es, e)
		}
	}
	return es
}

func (p *modelPool) modelSlots(slots []slotID, tx *Tx) []slotID {
	d := p.dense
	if tx.acting && slices.Contains(d.unlisted, true) {
		p.needsList("a rule asks for the Slots")
	}
	if d.vec.trial != nil {
		d.vec.trial.read(d.cells)
	}
	if len(d.sorted) < len(d.rows) {
		d.sorted = slices.Clone(d.rows)
		sortStable(d.sorted, func(a, b *row) int { return p.types.compare(a.slot, b.slot) })
	}
	es := make([]*entry, 0, 16)
	for _, r := range d.sorted {
		es = es[:0]
		for a := range d.authors {
			es = p.existing(es, tx, r, a)
		}
		if len(es) > 0 && (!tx.acting || !p.pruned(tx, r.slot) && p.receivesAny(tx, es)) {
			slots = append(slots, r.slot)
		}
	}
	return slots
}

func (p *modelPool) modelWeightWhere(tx *Tx, slot slotID, ok func(valueID) bool) (sum uint64) {
	r := p.visible(tx, slot)
	if r == nil {
		return 0
	}
	es := make([]*entry, 0, 8)
	for a, unlisted := range p.dense.unlisted {
		if unlisted {
			p.needsList("WeightWhere tests the values")
		}
		es = slices.DeleteFunc(p.existing(es[:0], tx, r, a), func(e *entry) bool { return !ok(e.value) })
		if p.receivesAny(tx, es) {
			sum += p.weight(Peer(a), slot)
		}
	}
	return sum
}

// relay sends a fact that the process holds. A fact that its author has sent can reach every pool
// anyway, so that matters only to On rules, and for facts that were injected.
func (p *modelPool) relay(tx *Tx, r *row, e *entry) {
	if (p.dense.intercepted || !e.forged && p.dense.said(tx, r, e.author) != e) && p.receives(tx, e) {
		tx.Send(All, p.types.wrap(modelFact{e.author, r.slot, e.value}))
	}
}

// eachFact visits the facts for v in slot that the process could receive.
func (p *modelPool) eachFact(tx *Tx, slot slotID, v valueID, visit func(*row, *entry)) {
	r := p.visible(tx, slot)
	for a := 0; r != nil && a < len(r.facts); a++ {
		for _, e := range r.facts[a] {
			if p.exists(tx, r, e) && e.value == v {
				visit(r, e)
			}
		}
	}
}

func (p *modelPool) modelAttach(tx *Tx, slot slotID, v valueID) {
	p.eachFact(tx, slot, v, func(r *row, e *entry) { p.relay(tx, r, e) })
}

// modelPersist keeps the facts that have arrived across crashes. The shared view loses none anyway.
// The repetition after a restart is sent at once, since the network may delay it.
func (p *modelPool) modelPersist(tx *Tx, slot slotID, v valueID) {
	if !p.sp.vec.crashes {
		return
	}
	p.eachFact(tx, slot, v, func(r *row, e *entry) {
		p.relay(tx, r, e)
		if p.sp.view != nil && p.sp.rank(&e.receipt) != 0 {
			p.sp.setMark(&e.persisted, markOffered)
		}
	})
}

// reload marks the persisted facts as received, after a crash has emptied the view.
func (p *modelPool) reload() {
	for _, r := range p.dense.rows {
		for _, es := range r.facts {
			for _, e := range es {
				if e.persisted.index > 0 && p.sp.markOf(&e.persisted) != 0 {
					p.sp.setRank(&e.receipt, markReceived)
				}
			}
		}
	}
}

// hasLost reports whether e is a fact of the process that it has forgotten.
func (p *modelPool) hasLost(e *entry) bool { return e.lost.index > 0 && p.sp.markOf(&e.lost) != 0 }

// forget loses all that the pool has stored. What it had sent still reaches the other processes and
// the invariants, and must not be contradicted.
func (p *modelPool) forget(tx *Tx) {
	if p.sp.view == nil {
		panic(needSeparateViews)
	}
	if p.floors != nil {
		*p.floors = floors{}
	}
	for _, r := range p.dense.rows {
		for _, e := range slices.Concat(r.facts...) {
			if e.persisted.index > 0 {
				p.sp.setMark(&e.persisted, 0)
			}
			if e.author == p.sp.self && p.dense.said(tx, r, e.author) == e {
				p.dense.cells[r.at+int(e.author)] = 0
				p.sp.setMark(&e.lost, markOffered)
				tx.Send(All, p.types.wrap(modelFact{e.author, r.slot, e.value}))
			}
		}
	}
}
