package rule

import (
	"fmt"
	"math"
	"slices"
	"unsafe"
)

// dense holds what has been said in a pool of a model, for all processes: a byte in the state
// vector for each slot and author. What one process has received of it is in view.go.
type dense struct {
	name    string
	vec     *vector
	cells   []byte // slot by slot, then by author
	off     uintptr
	authors int
	types   poolTypes // of the first process
	rows    []*row
	sorted  []*row // as Slots returns them
	bySlot  []*row // nil for a slot without a row
	floors  []slotID

	unlisted    []bool // by author: faulty, and says whatever a rule asks for
	intercepted bool   // an On rule takes this pool's facts, so they are messages too
}

// row is one slot. It lists the facts met in any state; the vector says which exist in this one.
type row struct {
	slot    slotID
	id      int        // unique among all pools
	at      int        // in dense.cells
	facts   [][]*entry // by author
	values  []*entry   // the distinct values: their marks hold the order of arrival
	unnamed []entry    // by unlisted author: a fact whose value no rule has asked for
}

// entry is one fact.
type entry struct {
	receipt
	row    *row
	author Peer
	value  valueID
	number int    // what the author's cell holds once it has said this
	forged bool   // by a faulty author: it exists from the start
	first  *entry // its value in row.values

	persisted receipt // its mark is markOffered, which survives a crash
	lost      receipt // marked likewise in the view of its author, after World.Forget

	// Of a value, at the instant absent: the weight that it was found not to have, and its known weight.
	missed, had uint64
}

// denseFor gives all processes the pool of one name.
func denseFor(p *modelPool, authors int) *dense {
	vec := p.sp.vec
	if d, ok := vec.pools[p.name]; ok {
		return d
	}
	d := &dense{name: p.name, vec: vec, authors: authors, types: p.types}
	for a := range Peer(d.authors) {
		d.unlisted = append(d.unlisted, slices.Contains(vec.faulty, a))
	}
	vec.pools[p.name] = d
	return d
}

func (d *dense) place() {
	n := uintptr(max(roomMin, d.vec.room[d.name]) * d.authors)
	var p unsafe.Pointer
	p, d.off = d.vec.place(n, 1)
	d.cells = unsafe.Slice((*byte)(p), n)
}

func (d *dense) row(slot slotID) *row {
	for slot >= len(d.bySlot) {
		d.bySlot = append(d.bySlot, nil)
	}
	r := d.bySlot[slot]
	if r == nil {
		at := len(d.rows) * d.authors
		if at == len(d.cells) {
			panic(tooSmall{d.name, len(d.rows)})
		}
		r = &row{slot: slot, id: int(d.off) + at, at: at, facts: make([][]*entry, d.authors), unnamed: make([]entry, d.authors)}
		for a := range r.unnamed {
			r.unnamed[a] = entry{row: r, author: Peer(a)}
		}
		d.rows = append(d.rows, r)
		d.bySlot[slot] = r
	}
	if d.vec.trial != nil {
		d.vec.trial.read(d.cells[r.at : r.at+d.authors])
	}
	return r
}

// entry returns a fact, which it adds to the row if it is new.
func (d *dense) entry(r *row, author Peer, v valueID) *entry {
	same := func(e *entry) bool { return e.value == v }
	if i := slices.IndexFunc(r.facts[author], same); i >= 0 {
		return r.facts[author][i]
	}
	i := slices.IndexFunc(r.values, same)
	if i < 0 {
		i, r.values = len(r.values), append(r.values, &entry{value: v})
	}
	e := &entry{row: r, author: author, value: v, number: len(r.facts[author]) + 1, forged: d.unlisted[author], first: r.values[i]}
	r.facts[author] = append(r.facts[author], e)
	return e
}

// said returns what a correct author has said, or nil.
func (d *dense) said(tx *Tx, r *row, author Peer) *entry {
	at := r.at + int(author)
	n := d.cells[at]
	if tx.before != nil {
		n = *(*byte)(unsafe.Add(tx.before, d.off+uintptr(at)))
	}
	if n == 0 {
		return nil
	}
	return r.facts[author][n-1]
}

func (d *dense) put(author Peer, slot slotID, v valueID) {
	r := d.row(slot)
	e := d.entry(r, author, v)
	if e.number > math.MaxUint8 {
		place, _ := d.types.describe(slot, v)
		panic(overLimit(fmt.Sprintf("rule: exploration meets more than %d values of %s in %s %v", math.MaxUint8, author, d.name, place)))
	}
	d.cells[r.at+int(author)] = byte(e.number)
	d.vec.trial.output(int(d.off)+r.at, e.number)
}

// show lists what an author has said, by slot.
func (d *dense) show(author Peer) string {
	out := ""
	if author >= Peer(d.authors) {
		return ""
	}
	for _, r := range d.rows {
		if e := d.said(&Tx{}, r, author); e != nil {
			slot, value := d.types.describe(r.slot, e.value)
			out += fmt.Sprintf("%v:%v ", slot, value)
		}
	}
	return out
}
