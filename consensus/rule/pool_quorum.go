package rule

import (
	"bytes"
	"slices"
)

// Quorums returns the values in slot that have at least the given weight, sorted by their encoding.
// A model answers it far more cheaply than Values with Weight, and needs no World.FaultyFacts as
// long as the faulty authors cannot reach the weight alone.
func (p *Pool[S, V]) Quorums(tx *Tx, slot S, weight uint64) (vs []V) {
	tx.reads |= p.bit
	if weight = max(weight, 1); p.dense != nil {
		return p.sortValues(p.modelQuorums(tx, slot, weight))
	}
	p.read(tx, wholeSlot, slot, 0)
	if c := p.slots.get(slot); c != nil && c.any >= weight {
		for i := range c.values {
			if c.values[i].weight >= weight {
				vs = append(vs, c.values[i].v)
			}
		}
	}
	return p.sortValues(vs)
}

// By returns the values of one author in slot, such as a leader's proposals, sorted by their
// encoding. If the author is faulty, a model must list its facts in World.FaultyFacts.
func (p *Pool[S, V]) By(tx *Tx, author Peer, slot S) (vs []V) {
	tx.reads |= p.bit
	if author >= Peer(p.limits.Authors) {
		return nil
	}
	if p.dense != nil {
		return p.sortValues(p.modelBy(tx, author, slot))
	}
	p.read(tx, oneAuthor, slot, uint64(author))
	if c := p.slots.get(slot); c != nil && c.spoke[author] > 0 {
		for i := range c.values {
			if slices.Contains(c.values[i].by, author) {
				vs = append(vs, c.values[i].v)
			}
		}
	}
	return p.sortValues(vs)
}

func (p *Pool[S, V]) sortValues(vs []V) []V {
	sortStable(vs, func(a, b V) int { return bytes.Compare(p.values.encode(a), p.values.encode(b)) })
	return vs
}

func (p *Pool[S, V]) modelBy(tx *Tx, author Peer, slot S) (vs []V) {
	r := p.visible(tx, slot)
	if r == nil {
		return nil
	}
	if tx.acting && p.dense.unlisted[author] {
		p.needsList("a rule asks for a faulty author's values")
	}
	for _, e := range p.existing(make([]*entry[V], 0, 8), tx, r, int(author)) {
		if p.receives(tx, e) {
			vs = append(vs, e.value)
		}
	}
	return vs
}

func (p *Pool[S, V]) modelQuorums(tx *Tx, slot S, weight uint64) (vs []V) {
	r := p.visible(tx, slot)
	if r == nil {
		return nil
	}
	facts, free := make([]*entry[V], 0, 16), uint64(0)
	for a, unlisted := range p.dense.unlisted {
		if facts = p.existing(facts, tx, r, a); unlisted {
			free += p.weight(Peer(a), slot)
		}
	}
	if free >= weight {
		p.needsList("the faulty alone make Quorums")
	}
	for _, value := range r.values {
		es, sum := make([]*entry[V], 0, 8), free
		for _, e := range facts {
			if e.first == value {
				es, sum = append(es, e), sum+p.weight(e.author, slot)
			}
		}
		if len(es) > 0 && sum >= weight && (!p.sp.partial(tx) || p.quorumArrived(r, es, weight)) {
			vs = append(vs, value.value)
		}
	}
	return vs
}

// quorumArrived chooses whether enough of es, the facts for one value, have arrived, and if so which.
func (p *Pool[S, V]) quorumArrived(r *row[S, V], es []*entry[V], weight uint64) bool {
	now, value := &p.sp.vec.now, es[0].first
	for a, unlisted := range p.dense.unlisted {
		if unlisted && r.unnamed[a].absent != now.instant {
			es = append(es, p.dense.entry(r, Peer(a), value.value))
		}
	}
	have, open, undecided := uint64(0), uint64(0), es[:0]
	for _, e := range es {
		if w := p.weight(e.author, r.slot); e.author == p.sp.self || p.sp.rank(&e.receipt) != 0 {
			have += w
		} else if e.absent != now.instant {
			open, undecided = open+w, append(undecided, e)
		}
	}
	switch {
	case have >= weight:
		return true
	case have+open < weight, value.absent == now.instant && weight >= value.missed && have == value.had:
		return false
	case !now.flip(true, now.arrival):
		if now.records() {
			value.absent, value.missed, value.had = now.instant, weight, have
		}
		return false
	}
	for _, e := range undecided {
		w := p.weight(e.author, r.slot)
		if open -= w; have < weight && (have+open < weight || now.flip(true, 0.7)) {
			have += w
			p.sp.setRank(&e.receipt, markReceived)
		}
	}
	return true
}
