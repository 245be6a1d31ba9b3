package rule

import (
	"fmt"
	"math"
	"reflect"
	"slices"
)

// modelPool is one process's Pool in a model. It knows slots and values only by their numbers.
type modelPool struct {
	*mark
	types     poolTypes
	weight    func(author Peer, slot slotID) uint64
	dense     *dense
	floors    *floors // nil without Limits.Below
	floorStep uint64  // the step in which floors was last brought up to date
}

// Equal slots or values of a pool have the same number in all processes of a model.
type (
	slotID  = int
	valueID = int
)

// modelFact is a Fact in a model.
type modelFact struct {
	author Peer
	slot   slotID
	value  valueID
}

// listedFact is one of FaultyFacts. Its message keeps the proof.
type listedFact struct {
	modelFact
	body any
}

// poolTypes is all that a modelPool needs the types of its pool for.
type poolTypes interface {
	below(slot, floor slotID) bool
	compare(a, b slotID) int
	describe(slotID, valueID) (slot, value any)
	carrier() reflect.Type // of the pool's messages
	wrap(modelFact) (body any)
	unwrap(body any) (modelFact, bool)
	listed(FaultyFacts) []listedFact
}

// floors are places in dense.floors, from 1. A floor is requested in a turn and applied at its end.
type floors struct{ requested, applied uint16 }

// inVector adds the pool to its process.
func (p *modelPool) inVector(authors int, hasFloor bool) {
	p.dense = denseFor(p, authors)
	p.sp.pools = append(p.sp.pools, p)
	if hasFloor {
		at, _ := p.sp.vec.place(4, 2)
		p.floors = (*floors)(at)
	}
}

// modelSay is Pool.own in a model, for a process that is an author.
func (p *modelPool) modelSay(tx *Tx, slot slotID, v valueID) (held, fresh bool) {
	if p.pruned(tx, slot) {
		return false, false
	}
	contradicts := func(how string, was valueID) {
		place, value := p.types.describe(slot, v)
		_, earlier := p.types.describe(slot, was)
		tx.out.broken(fmt.Sprintf("says %v %s %v in %s %v", value, how, earlier, p.name, place))
	}
	tx.reads |= p.bit
	if was, ok := p.modelOwn(tx, slot); ok {
		if was != v {
			contradicts("after", was)
		}
		return was == v, false
	}
	if was, lost := p.modelOwn(&Tx{}, slot); lost && was != v {
		contradicts("after it has forgotten", was)
	}
	tx.writes |= p.bit
	p.dense.put(p.sp.self, slot, v)
	return true, true
}

// connect places the pool in the vector, and returns the faulty facts that On rules take.
func (p *modelPool) connect(lists []FaultyFacts, on []reflect.Type) (ms []Message) {
	d := p.dense
	if d.cells != nil {
		return nil
	}
	d.place()
	carrier := p.types.carrier()
	d.intercepted = slices.ContainsFunc(on, func(t reflect.Type) bool { return t != nil && carrier.AssignableTo(t) })
	for _, list := range lists {
		if list.pool != p.name {
			continue
		}
		clear(d.unlisted)
		for _, f := range p.types.listed(list) {
			if !slices.Contains(d.vec.faulty, f.author) || f.author >= Peer(d.authors) {
				panic(fmt.Sprintf("rule: FaultyFacts of pool %s: author %s must be in Faulty %v and below %d", p.name, f.author, d.vec.faulty, d.authors))
			}
			d.entry(d.row(f.slot), f.author, f.value).forged = true
			if d.intercepted {
				ms = append(ms, Message{f.author, All, f.body})
			}
		}
	}
	if d.intercepted && slices.Contains(d.unlisted, true) {
		p.needsList("an On rule takes the facts")
	}
	return ms
}

// needsList notes that the model cannot enumerate what faulty authors say.
func (p *modelPool) needsList(because string) {
	if c := &p.sp.vec.caveats; c.Unsound == nil {
		c.Unsound = fmt.Errorf("%s of pool %q, and World.FaultyFacts does not list what %v may say there", because, p.name, p.sp.vec.faulty)
	}
}

// announce sends an own fact to the On rules that take it.
func (p *modelPool) announce(tx *Tx, slot slotID, v valueID) {
	if p.dense.intercepted {
		tx.out.send(Message{p.sp.self, All, p.types.wrap(modelFact{p.sp.self, slot, v})}, false)
	}
}

// offer lets the process receive a fact that was sent or injected as a message.
func (p *modelPool) offer(body any) {
	f, ok := p.types.unwrap(body)
	if !ok || f.author >= Peer(p.dense.authors) || f.author == p.sp.self {
		return
	}
	r := p.dense.row(f.slot)
	e := p.dense.entry(r, f.author, f.value)
	if p.exists(&Tx{}, r, e) {
		return
	}
	if p.sp.view == nil {
		panic(needSeparateViews)
	}
	p.sp.setMark(&e.receipt, markOffered)
}

func (p *modelPool) under(slot slotID, floor uint16) bool {
	return floor != 0 && p.types.below(slot, p.dense.floors[floor-1])
}

// pruned reports whether slot is below the floor that has been applied.
func (p *modelPool) pruned(tx *Tx, slot slotID) bool {
	if p.floors == nil || !p.under(slot, p.floors.requested) {
		return false
	}
	return p.under(slot, p.floors.applied) || p.turnEnded(tx)
}

// turnEnded chooses, once per step, whether the turn that requested a floor is over. That is open
// only where a step is a single rule.
func (p *modelPool) turnEnded(tx *Tx) bool {
	now := &p.sp.vec.now
	if !tx.acting || p.sp.vec.turns || p.floorStep == now.step || p.floors.requested == p.floors.applied {
		return false
	}
	ended := now.flip(true, 0.8)
	if now.records() {
		p.floorStep = now.step
		if ended {
			p.endTurn()
		}
	}
	return ended
}

func (p *modelPool) modelFloor(tx *Tx, floor slotID) {
	if p.under(floor, p.floors.requested) {
		return
	}
	p.turnEnded(tx)
	d := p.dense
	i := slices.Index(d.floors, floor)
	if i < 0 {
		if i, d.floors = len(d.floors), append(d.floors, floor); i >= math.MaxUint16 {
			panic(overLimit(fmt.Sprintf("rule: exploration meets more than %d floors in %s", math.MaxUint16, p.name)))
		}
	}
	tx.writes |= p.bit
	p.floors.requested, p.floorStep = uint16(i+1), p.sp.vec.now.step
}

func (p *modelPool) endTurn() {
	if p.floors != nil {
		p.floors.applied = p.floors.requested
	}
}

// restart repeats the process's own facts, as a module does.
func (p *modelPool) restart(tx *Tx) {
	p.endTurn()
	p.reload()
	if !p.dense.intercepted || p.sp.self >= Peer(p.dense.authors) {
		return
	}
	for _, r := range p.dense.rows {
		if v, ok := p.modelOwn(tx, r.slot); ok {
			p.announce(tx, r.slot, v)
		}
	}
}
