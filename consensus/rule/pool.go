package rule

import (
	"fmt"
	"hash/maphash"
	"slices"
)

// Pool is a set of facts that only grows: what authors have said, one thing for each slot if they are honest. S is a
// slot, such as the votes of one kind in a round; V is what can be said in it. Whoever says two things in a slot counts
// for both, as in a set of messages he would, and both go to Host as a [2]Fact, once for each author: evidence.
//
// Above the floor, what a query returns only grows as more is received. A rule that only becomes more enabled
// by that needs no care for order, loss and duplication, and is the cheapest to model-check: see
// World.SeparateViews. Own asks only for what the process itself has said.
//
// In a model, invariants, contracts and moves see all that has been said, even below the floor.
type Pool[S, V comparable] struct {
	mark
	limits Limits[S]
	slots  slotMap[S, column[S, V]]
	added  []added[S] // in this turn, to be undone
	caught map[Peer]bool
	news   []Peer // caught in this turn
	below  *S     // floor
	newlow *S
	count  []int // slots by author
	values equality[V]
	places equality[S]
	named  bool              // an earlier pool has the same types, so facts travel as PoolFact
	model  *typedModel[S, V] // nil in a module

	seed       maphash.Seed // of topics
	sorted     []S          // what Slots returns; nil until it is asked for
	persisting []span[S, V] // in this turn
}

// Limits bound a Pool.
type Limits[S comparable] struct {
	Authors  int                                    // they are the Peers below it; required
	SlotsMax int                                    // for each author, above the floor; default 1024. A fact beyond is refused
	Weight   func(author Peer, slot S) uint64       // nil: 1 each
	Below    func(slot, floor S) bool               // what Floor forgets; nil: Floor panics
	Admit    func(tx *Tx, author Peer, slot S) bool // false refuses somebody's fact, as too far ahead; nil admits all
	Also     func(slot S, weight uint64) bool       // whether a third thing of one author is let in, if others of this weight say it; nil: never
}

// Fact is what one author says in one slot: the message by which pools fill each other, and which On rules need not
// take. Who passes one in vouches for its author, by having checked the proof.
type Fact[S, V comparable] struct {
	Author Peer
	Slot   S
	Value  V
	Proof  []byte // kept for certificates; no part of what is said
}

// Plain returns f. An On rule for an interface with this method takes a Fact and a PoolFact alike.
func (f Fact[S, V]) Plain() Fact[S, V] { return f }

// PoolFact is a Fact with the name of its pool. If a table has several pools of the same types, the
// one declared first sends and receives a plain Fact, and the others send a PoolFact; their evidence
// is a [2]PoolFact. Every pool accepts a PoolFact with its name. A signature must cover Pool.
type PoolFact[S, V comparable] struct {
	Pool string
	Fact[S, V]
}

// added is one fact that this turn has added.
type added[S comparable] struct {
	slot   S
	author Peer
	value  int
}

// column is one slot.
type column[S, V comparable] struct {
	slot   S
	spoke  []uint8 // by author: how many things
	any    uint64  // weight of those who have spoken
	values []said[V]

	equivocated bool // an author may have several values
}

// said is one thing that was said in a slot.
type said[V comparable] struct {
	v      V
	weight uint64
	by     []Peer
	proofs [][]byte

	persisted int // so many of by are durable
}

func (p *Pool[S, V]) find(c *column[S, V], v V) int {
	for i := range c.values {
		if p.values.equal(c.values[i].v, v) {
			return i
		}
	}
	return -1
}

// hearer is a pool as the inbox sees it.
type hearer interface {
	hear(tx *Tx, body any) bool
	again() []Message
	qualify(body any) any
}

// NewPool declares a pool. What the process itself says is durable; what it hears is not, since others repeat it,
// unless a rule calls Persist.
//
// S and V may be any comparable types that package canon encodes; NewPool panics on others. Slots or
// values with the same encoding are equal, so pointers are compared by what they point to.
func NewPool[S, V comparable](s *Space, name string, l Limits[S]) *Pool[S, V] {
	if l.Authors < 1 {
		panic("rule: pool " + name + ": Limits.Authors is missing")
	}
	if l.SlotsMax == 0 {
		l.SlotsMax = 1024
	}
	p := &Pool[S, V]{limits: l, count: make([]int, l.Authors), caught: map[Peer]bool{}, seed: maphash.MakeSeed()}
	s.add(p, name, durable)
	p.values, p.places = equalityOf[V](), equalityOf[S]()
	p.slots = newSlotMap[S, column[S, V]](p.places)
	p.named = slices.ContainsFunc(s.hears, func(h hearer) bool { _, same := h.(*Pool[S, V]); return same })
	s.hears = append(s.hears, p)
	if s.vec != nil {
		p.model = newTypedModel(p)
	}
	return p
}

func (p *Pool[S, V]) weight(author Peer, slot S) uint64 {
	if p.limits.Weight == nil {
		return 1
	}
	return p.limits.Weight(author, slot)
}

// Say makes v the process's own fact in slot, and sends it to all once it is durable. Saying the same again does
// nothing; saying another thing, or anything without being an author, is a mistake of the table: exploration reports it,
// a running module ends with it. Below the floor Say does nothing, since an earlier fact may be forgotten.
func (p *Pool[S, V]) Say(tx *Tx, slot S, v V) {
	switch _, fresh := p.own(tx, slot, v); {
	case !fresh:
	case p.model != nil:
		p.model.untyped.announce(tx, p.model.slots.id(slot), p.model.values.id(v))
	default:
		tx.Send(All, p.wrap(Fact[S, V]{Author: p.sp.self, Slot: slot, Value: v}))
	}
}

// own adds a fact of the process. It reports whether the pool holds it now, and whether it is new.
func (p *Pool[S, V]) own(tx *Tx, slot S, v V) (held, fresh bool) {
	if !p.author() {
		tx.out.broken(fmt.Sprintf("says %v in %s %v, and is no author", v, p.name, slot))
		return false, false
	}
	if m := p.model; m != nil {
		return m.untyped.modelSay(tx, m.slots.id(slot), m.values.id(v))
	}
	if p.forgotten(slot) {
		return false, false
	}
	if was, ok := p.Own(tx, slot); ok {
		if held = p.values.equal(was, v); !held {
			tx.out.broken(fmt.Sprintf("says %v after %v in %s %v", v, was, p.name, slot))
		}
		return held, false
	}
	p.put(tx, Fact[S, V]{Author: p.sp.self, Slot: slot, Value: v})
	return true, true
}

// author reports whether the process may say something: others only listen.
func (p *Pool[S, V]) author() bool { return p.sp.self < Peer(p.limits.Authors) }

// Own is what the process itself has said in slot. Who is no author has said nothing.
func (p *Pool[S, V]) Own(tx *Tx, slot S) (v V, ok bool) {
	tx.reads |= p.bit
	if !p.author() {
		return v, false
	}
	if m := p.model; m != nil {
		id, ok := m.untyped.modelOwn(tx, m.slots.id(slot))
		if ok {
			v = m.values.all[id]
		}
		return v, ok
	}
	p.read(tx, oneAuthor, slot, uint64(p.sp.self))
	if c := p.slots.get(slot); c != nil && c.spoke[p.sp.self] > 0 {
		for _, s := range c.values {
			if slices.Contains(s.by, p.sp.self) {
				return s.v, true
			}
		}
	}
	return v, false
}

// Has reports whether author has said v in slot.
func (p *Pool[S, V]) Has(tx *Tx, author Peer, slot S, v V) bool {
	tx.reads |= p.bit
	if m := p.model; m != nil {
		return m.untyped.modelHas(tx, m.untyped.visible(tx, m.slots.id(slot)), author, m.values.id(v))
	}
	p.read(tx, oneAuthor, slot, uint64(author))
	if c := p.slots.get(slot); c != nil && author < Peer(len(c.spoke)) && c.spoke[author] > 0 {
		if i := p.find(c, v); i >= 0 {
			return len(c.values) == 1 || slices.Contains(c.values[i].by, author)
		}
	}
	return false
}

// Weight is the weight of those who have said v in slot.
func (p *Pool[S, V]) Weight(tx *Tx, slot S, v V) uint64 {
	tx.reads |= p.bit
	if m := p.model; m != nil {
		return m.untyped.modelWeight(tx, m.slots.id(slot), m.values.id(v))
	}
	p.readValue(tx, slot, v)
	if c := p.slots.get(slot); c != nil {
		if i := p.find(c, v); i >= 0 {
			return c.values[i].weight
		}
	}
	return 0
}

// WeightAny is the weight of those who have said anything in one of the slots.
func (p *Pool[S, V]) WeightAny(tx *Tx, slots ...S) (sum uint64) {
	tx.reads |= p.bit
	if m := p.model; m != nil {
		ids := make([]slotID, 0, 4)
		for _, slot := range slots {
			ids = append(ids, m.slots.id(slot))
		}
		return m.untyped.modelWeightAny(tx, ids)
	}
	columns := make([]*column[S, V], 0, 4)
	for _, slot := range slots {
		p.read(tx, wholeSlot, slot, 0)
		if c := p.slots.get(slot); c != nil {
			columns = append(columns, c)
		}
	}
	switch len(columns) {
	case 0:
		return 0
	case 1:
		return columns[0].any
	}
	for a := range Peer(p.limits.Authors) {
		for _, c := range columns {
			if c.spoke[a] > 0 {
				sum += p.weight(a, c.slot)
				break
			}
		}
	}
	return sum
}

// Facts are those who have said v in slot, with their proofs: what a certificate is made of. They are in order of
// arrival. A model has no proofs.
func (p *Pool[S, V]) Facts(tx *Tx, slot S, v V) (fs []Fact[S, V]) {
	tx.reads |= p.bit
	if m := p.model; m != nil {
		for _, author := range m.untyped.modelAuthors(make([]Peer, 0, 16), tx, m.slots.id(slot), m.values.id(v)) {
			fs = append(fs, Fact[S, V]{Author: author, Slot: slot, Value: v})
		}
		return fs
	}
	p.readValue(tx, slot, v)
	if c := p.slots.get(slot); c != nil {
		if i := p.find(c, v); i >= 0 {
			for k, a := range c.values[i].by {
				fs = append(fs, Fact[S, V]{a, slot, v, c.values[i].proofs[k]})
			}
		}
	}
	return fs
}

// Values are the different things said in slot: a domain for For. They are in order of arrival. A model with
// faulty authors must list theirs in World.FaultyFacts.
func (p *Pool[S, V]) Values(tx *Tx, slot S) (vs []V) {
	tx.reads |= p.bit
	if m := p.model; m != nil {
		return m.values.list(m.untyped.modelValues(make([]valueID, 0, 16), tx, m.slots.id(slot)))
	}
	p.read(tx, whichValues, slot, 0)
	if c := p.slots.get(slot); c != nil {
		for _, s := range c.values {
			vs = append(vs, s.v)
		}
	}
	return vs
}

// Floor forgets the facts that Limits.Below says are below floor, and refuses them, from the end of this turn on.
func (p *Pool[S, V]) Floor(tx *Tx, floor S) {
	if p.limits.Below == nil {
		panic("rule: pool " + p.name + ": Floor without Limits.Below")
	}
	tx.armed = true
	if m := p.model; m != nil {
		m.untyped.modelFloor(tx, m.slots.id(floor))
		return
	}
	if p.forgotten(floor) || p.newlow != nil && p.limits.Below(floor, *p.newlow) {
		return
	}
	p.touch(tx, p)
	p.newlow = &floor
}
