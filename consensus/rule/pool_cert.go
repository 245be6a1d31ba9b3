package rule

import (
	"bytes"
	"slices"
)

// Slots returns the slots that hold a fact: a domain for For. They are sorted by Limits.Below, and
// by their encoding where that does not decide. A model with faulty authors must list their facts
// in World.FaultyFacts.
func (p *Pool[S, V]) Slots(tx *Tx) []S {
	tx.reads |= p.bit
	if m := p.model; m != nil {
		return m.slots.list(m.untyped.modelSlots(make([]slotID, 0, 16), tx))
	}
	if tx.watching {
		tx.lists().topics = append(tx.lists().topics, p.topic(whichSlots, 0, 0))
	}
	if p.sorted == nil {
		p.slots.each(func(c *column[S, V]) { p.sorted = append(p.sorted, c.slot) })
		sortStable(p.sorted, p.compare)
	}
	return slices.Clone(p.sorted)
}

func (p *Pool[S, V]) compare(a, b S) int {
	if below := p.limits.Below; below != nil && below(a, b) != below(b, a) {
		if below(a, b) {
			return -1
		}
		return 1
	}
	return bytes.Compare(p.places.encode(a), p.places.encode(b))
}

// WeightWhere returns the weight of the authors that have a value in slot for which ok is true.
// An author with several such values counts once. A model with faulty authors must list their facts
// in World.FaultyFacts.
func (p *Pool[S, V]) WeightWhere(tx *Tx, slot S, ok func(V) bool) (sum uint64) {
	tx.reads |= p.bit
	if m := p.model; m != nil {
		return m.untyped.modelWeightWhere(tx, m.slots.id(slot), func(id valueID) bool { return ok(m.values.all[id]) })
	}
	p.read(tx, wholeSlot, slot, 0)
	c := p.slots.get(slot)
	if c == nil {
		return 0
	}
	var counted []bool
	if c.equivocated {
		counted = make([]bool, p.limits.Authors)
	}
	for i := range c.values {
		switch s := &c.values[i]; {
		case !ok(s.v):
		case !c.equivocated:
			sum += s.weight
		default:
			for _, a := range s.by {
				if !counted[a] {
					counted[a], sum = true, sum+p.weight(a, slot)
				}
			}
		}
	}
	return sum
}

// SendTo is like Say, but sends the fact to one peer or to All, and does so on every call. It saves
// traffic and keeps no secret: the receiver may pass the fact on, and a restart repeats it to all.
// In a model every process may therefore receive it.
func (p *Pool[S, V]) SendTo(tx *Tx, to Peer, slot S, v V) {
	switch held, _ := p.own(tx, slot, v); {
	case !held || to == p.sp.self:
	case p.model != nil:
		p.model.untyped.announce(tx, p.model.slots.id(slot), p.model.values.id(v))
	default:
		tx.Send(to, p.wrap(Fact[S, V]{Author: p.sp.self, Slot: slot, Value: v}))
	}
}

// Attach sends the known facts for v in slot, with their authors and proofs, to every peer to which
// this turn sends something that waits for the disk. They precede those messages in the same call
// of Wiring.Out, so a certificate travels with the proposal that needs it.
func (p *Pool[S, V]) Attach(tx *Tx, slot S, v V) {
	if m := p.model; m != nil {
		m.untyped.modelAttach(tx, m.slots.id(slot), m.values.id(v))
		return
	}
	for _, f := range p.Facts(tx, slot, v) {
		tx.lists().attached = append(tx.lists().attached, p.wrap(f))
	}
}

// attach puts the turn's attached facts in front of its messages.
func (m *module) attach() {
	var peers []Peer
	for _, msg := range m.turn.out {
		if msg.To != Host && msg.To != m.w.Self {
			peers = append(peers, msg.To)
		}
	}
	slices.Sort(peers)
	if slices.Contains(peers, All) {
		peers = []Peer{All}
	}
	var facts []Message
	for _, to := range slices.Compact(peers) {
		for _, f := range m.tx.lists().attached {
			facts = append(facts, Message{m.w.Self, to, f})
		}
	}
	m.turn.out = slices.Insert(m.turn.out, 0, facts...)
}

// Persist makes the facts for v in slot that are known now durable, with their proofs, until Floor
// forgets them. After a restart they are in the pool and are sent to all, like the process's own.
// A lock keeps its certificate that way.
func (p *Pool[S, V]) Persist(tx *Tx, slot S, v V) {
	if m := p.model; m != nil {
		m.untyped.modelPersist(tx, m.slots.id(slot), m.values.id(v))
		return
	}
	c := p.slots.get(slot)
	if c == nil {
		return
	}
	if i := p.find(c, v); i >= 0 && c.values[i].persisted < len(c.values[i].by) {
		s := &c.values[i]
		p.change(p)
		p.persisting = append(p.persisting, span[S, V]{c, i, s.persisted, len(s.by)})
		s.persisted = len(s.by)
	}
}
