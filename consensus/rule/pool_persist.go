package rule

import (
	"crypto/sha256"
	"encoding/binary"
	"unsafe"
)

// Persisted facts of other authors are stored under the pool's name with this suffix, one record
// each: slot, value, author, proof. The key is the SHA-256 of all but the proof.
const persistedSuffix = "\x01persisted"

// span is a range of the authors of one value in a slot.
type span[S, V comparable] struct {
	column          *column[S, V]
	value, from, to int
}

// others yields the facts of the spans that are not the process's own.
func (p *Pool[S, V]) others(spans []span[S, V], visit func(Fact[S, V])) {
	for _, at := range spans {
		s := &at.column.values[at.value]
		for k := at.from; k < at.to; k++ {
			if s.by[k] != p.sp.self {
				visit(Fact[S, V]{s.by[k], at.column.slot, s.v, s.proofs[k]})
			}
		}
	}
}

// persisted returns all that is persisted, in a deterministic order.
func (p *Pool[S, V]) persisted() (spans []span[S, V]) {
	p.slots.each(func(c *column[S, V]) {
		for i := range c.values {
			if n := c.values[i].persisted; n > 0 {
				spans = append(spans, span[S, V]{c, i, 0, n})
			}
		}
	})
	sortStable(spans, func(a, b span[S, V]) int { return p.compare(a.column.slot, b.column.slot) })
	return spans
}

func (p *Pool[S, V]) persistedRecord(w *delta, f Fact[S, V]) (key, value []byte) {
	value = p.values.Put(p.places.Put(w.scratch(), unsafe.Pointer(&f.Slot)), unsafe.Pointer(&f.Value))
	value = binary.BigEndian.AppendUint32(value, uint32(f.Author))
	sum := sha256.Sum256(value)
	return sum[:], append(value, f.Proof...)
}

func (p *Pool[S, V]) savePersisted(w *delta) {
	p.others(p.persisting, func(f Fact[S, V]) {
		key, value := p.persistedRecord(w, f)
		w.put(p.name+persistedSuffix, key, value)
	})
	if p.newlow == nil {
		return
	}
	p.others(p.persisted(), func(f Fact[S, V]) {
		if p.limits.Below(f.Slot, *p.newlow) {
			key, _ := p.persistedRecord(w, f)
			w.forget(p.name+persistedSuffix, key)
		}
	})
}

// loadPersisted takes the pool's persisted facts out of r, and reports whether they are readable.
func (p *Pool[S, V]) loadPersisted(r *past) bool {
	for _, rec := range r.cells[p.name+persistedSuffix] {
		var f Fact[S, V]
		rest, ok := p.places.Take(rec.value, unsafe.Pointer(&f.Slot))
		if ok {
			rest, ok = p.values.Take(rest, unsafe.Pointer(&f.Value))
		}
		if !ok || len(rest) < 4 {
			return false
		}
		f.Author, f.Proof = Peer(binary.BigEndian.Uint32(rest)), append([]byte(nil), rest[4:]...)
		if f.Author >= Peer(p.limits.Authors) || p.Has(&Tx{}, f.Author, f.Slot, f.Value) {
			return false
		}
		s := p.put(&Tx{}, f)
		s.persisted = len(s.by)
	}
	delete(r.cells, p.name+persistedSuffix)
	return true
}
