package rule

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"unsafe"

	"github.com/synodkit/synod/store"
)

// A pool stores each of the process's own facts with the slot as key, and the floor with the empty
// key. There are two exceptions:
//
//   - A slot type without bytes, such as struct{}, needs the empty key. Its floor has the key 0.
//   - A slot that is too long for a key precedes the value, and its SHA-256 is the key.

func (p *Pool[S, V]) floorKey() []byte {
	var zero S
	if p.places.Size == 0 && len(p.places.encode(zero)) == 0 {
		return []byte{0}
	}
	return nil
}

// factKey returns the key for a slot, and the bytes that precede the value.
func (p *Pool[S, V]) factKey(w *delta, slot S) (key, head []byte) {
	key = p.places.encode(slot)
	if len(w.key(p.name, key)) <= store.KeyBytesMax {
		return key, nil
	}
	sum := sha256.Sum256(key)
	return sum[:], key
}

// save writes what the process itself has said, and the floor.
func (p *Pool[S, V]) save(w *delta) {
	p.savePersisted(w)
	for _, at := range p.added {
		if at.author == p.sp.self {
			c := p.slots.get(at.slot)
			key, head := p.factKey(w, c.slot)
			w.put(p.name, key, p.values.Put(append(w.scratch(), head...), unsafe.Pointer(&c.values[at.value].v)))
		}
	}
	if p.newlow == nil {
		return
	}
	w.put(p.name, p.floorKey(), p.places.Put(w.scratch(), unsafe.Pointer(p.newlow)))
	for _, slot := range p.mine(p.newlow) {
		key, _ := p.factKey(w, slot)
		w.forget(p.name, key)
	}
}

// mine are the slots in which the process itself has spoken, in the order of their bytes.
// Unless floor is nil, it returns only those below that.
func (p *Pool[S, V]) mine(floor *S) (slots []S) {
	if !p.author() {
		return nil
	}
	p.slots.each(func(c *column[S, V]) {
		if c.spoke[p.sp.self] > 0 && (floor == nil || p.limits.Below(c.slot, *floor)) {
			slots = append(slots, c.slot)
		}
	})
	sortStable(slots, func(a, b S) int { return bytes.Compare(p.places.encode(a), p.places.encode(b)) })
	return slots
}

func (p *Pool[S, V]) load(r *past) bool {
	floorKey := p.floorKey()
	for _, rec := range r.cells[p.name] {
		if f, ok := p.storedFact(rec); ok && p.author() {
			p.put(&Tx{}, f)
			continue
		}
		floor, ok := p.places.decode(rec.value)
		if !ok || len(rec.key) > 0 && !bytes.Equal(rec.key, floorKey) {
			return false
		}
		p.below = &floor
	}
	if !p.loadPersisted(r) {
		return false
	}
	p.added, p.dirty, p.sp.dirty = p.added[:0], false, p.sp.dirty[:0]
	return true
}

// storedFact decodes a record, and reports whether it holds a fact.
func (p *Pool[S, V]) storedFact(rec record) (f Fact[S, V], ok bool) {
	if len(rec.key) == sha256.Size {
		rest, ok := p.places.Take(rec.value, unsafe.Pointer(new(S)))
		if head := rec.value[:len(rec.value)-len(rest)]; ok && sha256.Sum256(head) == [sha256.Size]byte(rec.key) {
			rec = record{head, rest}
		}
	}
	f.Author = p.sp.self
	if f.Slot, ok = p.places.decode(rec.key); ok {
		f.Value, ok = p.values.decode(rec.value)
	}
	return f, ok
}

// again are the persisted facts and the process's own, to be said once more after a restart: others may have missed them.
func (p *Pool[S, V]) again() (ms []Message) {
	p.others(p.persisted(), func(f Fact[S, V]) { ms = append(ms, Message{p.sp.self, All, p.wrap(f)}) })
	for _, slot := range p.mine(nil) {
		v, _ := p.Own(&Tx{}, slot)
		ms = append(ms, Message{p.sp.self, All, p.wrap(Fact[S, V]{Author: p.sp.self, Slot: slot, Value: v})})
	}
	return ms
}

func (p *Pool[S, V]) schema() string {
	return fmt.Sprintf("pool %s %s", p.places.Schema, p.values.Schema)
}
