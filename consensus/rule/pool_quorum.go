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
	weight = max(weight, 1)
	if m := p.model; m != nil {
		return p.sortValues(m.values.list(m.untyped.modelQuorums(make([]valueID, 0, 16), tx, m.slots.id(slot), weight)))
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
	if m := p.model; m != nil {
		return p.sortValues(m.values.list(m.untyped.modelBy(make([]valueID, 0, 16), tx, author, m.slots.id(slot))))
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
