package rule

import "slices"

// wrap returns the message that carries f.
func (p *Pool[S, V]) wrap(f Fact[S, V]) any {
	if p.named {
		return PoolFact[S, V]{p.name, f}
	}
	return f
}

// unwrap returns the fact in a message, and whether it is for this pool.
func (p *Pool[S, V]) unwrap(body any) (Fact[S, V], bool) {
	if f, ok := body.(PoolFact[S, V]); ok {
		return f.Fact, f.Pool == p.name
	}
	f, ok := body.(Fact[S, V])
	return f, ok && !p.named
}

// Qualified returns m with a plain Fact replaced by the PoolFact that names its pool. Other messages
// stay as they are.
func (s *Space) Qualified(m Message) Message {
	for _, h := range s.hears {
		m.Body = h.qualify(m.Body)
	}
	return m
}

func (p *Pool[S, V]) qualify(body any) any {
	if f, ok := p.unwrap(body); ok {
		return PoolFact[S, V]{p.name, f}
	}
	return body
}

// hear takes a Fact from the inbox.
func (p *Pool[S, V]) hear(tx *Tx, body any) bool {
	f, ok := p.unwrap(body)
	if !ok {
		return false
	}
	if f.Author >= Peer(p.limits.Authors) || p.forgotten(f.Slot) {
		return true
	}
	c, at := p.slots.get(f.Slot), -1
	if c != nil {
		at = p.find(c, f.Value)
	}
	if at >= 0 && c.spoke[f.Author] > 0 {
		if k := slices.Index(c.values[at].by, f.Author); k >= 0 { // known; perhaps not its proof
			if c.values[at].proofs[k] == nil {
				c.values[at].proofs[k] = f.Proof
			}
			return true
		}
	}
	switch {
	case f.Author == p.sp.self: // what we have said we know best; another thing means that somebody has our key
		if c != nil && c.spoke[f.Author] > 0 {
			p.catch(tx, f, c)
		}
	case c == nil || c.spoke[f.Author] == 0:
		if p.count[f.Author] < p.limits.SlotsMax && (p.limits.Admit == nil || p.limits.Admit(tx, f.Author, f.Slot)) {
			p.put(tx, f)
		}
	case c.spoke[f.Author] == 1:
		p.catch(tx, f, c)
		p.put(tx, f)
	case at >= 0 && c.spoke[f.Author] < spokeMax && p.limits.Also != nil && p.limits.Also(f.Slot, c.values[at].weight):
		p.put(tx, f)
	}
	return true
}

const spokeMax = 1<<8 - 1

// catch sends the evidence against an author to Host, once.
func (p *Pool[S, V]) catch(tx *Tx, f Fact[S, V], c *column[S, V]) {
	if p.caught[f.Author] {
		return
	}
	p.change(p)
	p.caught[f.Author], p.news = true, append(p.news, f.Author)
	for _, s := range c.values {
		if k := slices.Index(s.by, f.Author); k >= 0 {
			if first := (Fact[S, V]{f.Author, f.Slot, s.v, s.proofs[k]}); p.named {
				tx.Send(Host, [2]PoolFact[S, V]{{p.name, first}, {p.name, f}})
			} else {
				tx.Send(Host, [2]Fact[S, V]{first, f})
			}
		}
	}
}

func (p *Pool[S, V]) forgotten(slot S) bool { return p.below != nil && p.limits.Below(slot, *p.below) }

func (p *Pool[S, V]) put(tx *Tx, f Fact[S, V]) *said[V] {
	tx.grown |= p.bit
	p.change(p)
	c := p.slots.get(f.Slot)
	if c == nil {
		c = &column[S, V]{slot: f.Slot, spoke: make([]uint8, p.limits.Authors)}
		p.slots.put(f.Slot, c)
		if p.sorted != nil {
			at, _ := slices.BinarySearchFunc(p.sorted, f.Slot, p.compare)
			p.sorted = slices.Insert(p.sorted, at, f.Slot)
		}
	}
	i, w := p.find(c, f.Value), p.weight(f.Author, f.Slot)
	if i < 0 {
		i = len(c.values)
		c.values = append(c.values, said[V]{v: f.Value})
	}
	s := &c.values[i]
	s.weight += w
	s.by, s.proofs = append(s.by, f.Author), append(s.proofs, f.Proof)
	if c.spoke[f.Author]++; c.spoke[f.Author] == 1 {
		c.any += w
		p.count[f.Author]++
	} else {
		c.equivocated = true
	}
	p.added = append(p.added, added[S]{f.Slot, f.Author, i})
	p.wake(c, s)
	return s
}

// undo takes back what was added, newest first.
func (p *Pool[S, V]) undo() {
	for _, at := range slices.Backward(p.persisting) {
		at.column.values[at.value].persisted = at.from
	}
	p.persisting = nil
	for _, at := range slices.Backward(p.added) {
		c, w := p.slots.get(at.slot), p.weight(at.author, at.slot)
		s := &c.values[at.value]
		p.wake(c, s)
		n := len(s.by) - 1
		s.weight, s.by, s.proofs = s.weight-w, s.by[:n], s.proofs[:n]
		if n == 0 {
			c.values = c.values[:at.value]
		}
		if c.spoke[at.author]--; c.spoke[at.author] == 0 {
			c.any -= w
			p.count[at.author]--
		}
		if len(c.values) == 0 {
			p.slots.delete(c.slot)
			p.sorted = nil
		}
	}
	for _, a := range p.news {
		delete(p.caught, a)
	}
	p.added, p.news, p.newlow = p.added[:0], p.news[:0], nil
}

func (p *Pool[S, V]) clean() {
	p.added, p.news, p.persisting, p.dirty = p.added[:0], p.news[:0], nil, false
	if p.newlow == nil {
		return
	}
	p.below, p.newlow = p.newlow, nil
	p.sorted = slices.DeleteFunc(p.sorted, p.forgotten)
	p.sp.pruned |= p.bit
	p.slots.each(func(c *column[S, V]) {
		if !p.forgotten(c.slot) {
			return
		}
		for a, n := range c.spoke {
			if n > 0 {
				p.count[a]--
			}
		}
		p.slots.delete(c.slot)
	})
}

func (p *Pool[S, V]) show() string {
	if p.model == nil {
		return ""
	}
	return p.model.untyped.dense.show(p.sp.self)
}
