package rule

import (
	"math/bits"
	"slices"
	"unsafe"
)

// shadow gives every durable cell a second place: what is on the disk.
func (m *machine) shadow() {
	if len(m.vec.pools) > 0 {
		panic("rule: Unsynced with a Pool is not explored: facts are said by Send, which waits")
	}
	for _, p := range m.procs {
		for _, c := range p.space.cells {
			if h := c.header(); h.kind == durable {
				_, h.shadow = m.vec.place(h.size, 8)
				copy(m.vec.bytes(h.shadow, h.size), m.vec.bytes(h.off, h.size))
			}
		}
		for _, l := range p.space.logs {
			at, _ := m.vec.place(4, 4)
			l.stored((*uint32)(at))
		}
	}
}

// unsynced reports whether a process has something that is not on the disk, or holds messages.
func (m *machine) unsynced(pi int) bool {
	if m.net.used() {
		for _, w := range m.net.held[pi] {
			if w != 0 {
				return true
			}
		}
	}
	for _, c := range m.procs[pi].space.cells {
		h := c.header()
		if h.kind == durable && string(m.vec.bytes(h.shadow, h.size)) != string(m.vec.bytes(h.off, h.size)) {
			return true
		}
	}
	return slices.ContainsFunc(m.procs[pi].space.logs, func(l logged) bool { return l.(interface{ lags() bool }).lags() })
}

// lags reports whether Synced is behind Last. That is so even if entries were replaced by equal ones.
func (l *Log[E]) lags() bool { return *l.upto < uint32((*body[E])(l.table.vals[*l.id]).last()) }

// modelSynced is Synced under World.Unsynced.
func (l *Log[E]) modelSynced(tx *Tx) uint64 {
	upto := l.upto
	if tx.before != nil {
		upto = (*uint32)(unsafe.Add(tx.before, uintptr(unsafe.Pointer(upto))-uintptr(unsafe.Pointer(&l.sp.vec.words[0]))))
	}
	return min(uint64(*upto), l.get(tx).last())
}

func (m *machine) syncs(pi int) {
	for _, c := range m.procs[pi].space.cells {
		if h := c.header(); h.kind == durable {
			copy(m.vec.bytes(h.shadow, h.size), m.vec.bytes(h.off, h.size))
		}
	}
	for _, l := range m.procs[pi].space.logs {
		l.stored(nil)
	}
	if m.net.used() {
		for w, x := range m.net.held[pi] {
			for ; x != 0; x &= x - 1 {
				m.net.put(m.net.bag, m.net.msgs[w<<6|bits.TrailingZeros64(x)].first, m.world.Once)
			}
			m.net.held[pi][w] = 0
		}
	}
}

func (m *machine) Durable() (names []string) {
	for _, c := range m.procs[0].space.cells {
		if h := c.header(); h.kind == durable {
			names = append(names, h.name)
		}
	}
	return names
}

func (m *machine) crashes(pi int) {
	*m.crash++
	for _, c := range m.procs[pi].space.cells {
		h := c.header()
		pool, isPool := c.(interface{ inModel() *modelPool })
		switch forgotten := h.name == m.world.Forget; {
		case h.kind == history:
		case forgotten && isPool:
			pool.inModel().forget(&m.tx)
		case forgotten || h.kind != durable:
			copy(m.vec.bytes(h.off, h.size), unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(&m.first[0]), h.off)), h.size))
		case m.world.Unsynced:
			copy(m.vec.bytes(h.off, h.size), m.vec.bytes(h.shadow, h.size))
		}
	}
	for _, l := range m.procs[pi].space.logs {
		l.stored(nil)
	}
	if m.world.Unsynced && m.net.used() {
		clear(m.net.held[pi])
	}
	for id, msg := range m.net.msgs {
		if msg.From == Host && msg.To == m.world.Peers[pi] { // its host has crashed too
			m.net.bag[id>>6] &^= 1 << (id & 63)
		}
	}
	s := m.procs[pi].space
	for _, t := range s.timers {
		t.setPhase(unarmed)
	}
	for i := range s.view {
		s.view[i] &= markOffered
	}
	for _, p := range s.pools {
		p.restart(&m.tx)
	}
	m.start(pi)
}
