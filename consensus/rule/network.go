package rule

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"reflect"
	"slices"
	"unsafe"

	"github.com/synodkit/synod/consensus/canon"
)

// network is what has been said in a world: a set of messages, as bits of the state vector.
type network struct {
	most  int        // messages in all
	max   int        // messages for which there is room
	bag   []uint64   // in the vector: can be heard
	held  [][]uint64 // in the vector, by process: said, not yet out; only if syncs are explored
	word  int        // where bag begins in the vector
	msgs  []envelope
	heard [][]int
	known map[reflect.Type]int
	plans []*canon.Plan
	on    []reflect.Type // message types of the table's On rules, nil for others
	ids   map[string]int
	buf   []byte
}

// envelope is a message with a bit of its own. A message that is consumed on receipt has one for
// each receiver and for each copy in flight.
type envelope struct {
	Message
	kind   int   // its place in network.heard
	routes []int // of a broadcast: its envelope for each process, or 0
	first  int   // the envelope of the first copy
	next   int   // of the next copy, or 0
	copies int   // in flight, if this is the last
}

// copiesMax equal messages in flight are counted. After one more the message can be received any
// number of times, which keeps a model with retransmission finite.
const copiesMax = 4

func isSet(set []uint64, id int) bool { return set[id>>6]&(1<<(id&63)) != 0 }

func (n *network) init(vec *vector, w *World[any]) {
	var held int
	n.most, held, n.on = networkOf(w)
	if n.most > 0 {
		n.max = max(64, vec.room[messages])
	}
	n.known, n.ids = map[reflect.Type]int{}, map[string]int{}
	n.bag = words64(vec, n.max)
	n.word = len(vec.state()) - len(n.bag)
	for range held {
		n.held = append(n.held, words64(vec, n.max))
	}
}

const messages = "\x00messages" // in World.room

// networkOf says how many messages there may be, how many processes hold some, and what they hear.
func networkOf(w *World[any]) (most, held int, on []reflect.Type) {
	talks := false
	for _, r := range w.Table.Rules {
		on = append(on, r.msg)
		talks = talks || r.on
	}
	if w.Unsynced {
		held = len(w.Peers)
	}
	if !talks {
		return 0, 0, on
	}
	return w.MessagesMax, held, on
}

func words64(vec *vector, n int) []uint64 {
	k := (n + 63) / 64
	p, _ := vec.place(uintptr(k)*8, 8)
	return unsafe.Slice((*uint64)(p), k)
}

func (n *network) used() bool { return n.max > 0 }

// id is a message's number. A message that no rule can hear has none.
func (n *network) id(m Message) (int, bool) {
	t := reflect.TypeOf(m.Body)
	k, ok := n.known[t]
	if !ok {
		k = len(n.heard)
		n.known[t] = k
		var by []int
		for i, on := range n.on {
			if on != nil && t.AssignableTo(on) {
				by = append(by, i)
			}
		}
		n.heard, n.plans = append(n.heard, by), append(n.plans, nil)
		if len(by) > 0 {
			n.plans[k] = canon.Of(t)
		}
	}
	if len(n.heard[k]) == 0 {
		return 0, false
	}
	b := binary.LittleEndian.AppendUint32(n.buf[:0], uint32(k))
	b = binary.LittleEndian.AppendUint32(b, uint32(m.From))
	b = binary.LittleEndian.AppendUint32(b, uint32(m.To))
	b = n.plans[k].PutAny(b, m.Body)
	n.buf = b
	id, ok := n.ids[string(b)]
	if !ok {
		if len(n.ids) >= n.most {
			panic(overLimit(fmt.Sprintf("rule: more than %d different messages: raise MessagesMax or tighten Bound", n.most)))
		}
		id = n.add(m, k)
		n.ids[string(b)] = id
	}
	return id, true
}

func (n *network) add(m Message, kind int) int {
	id := len(n.msgs)
	if id > lowMask {
		panic(overLimit(fmt.Sprintf("rule: more than %d messages, counting each receiver and copy: tighten Bound", id)))
	} else if id >= n.max {
		panic(tooSmall{messages, n.max})
	}
	n.msgs = append(n.msgs, envelope{Message: m, kind: kind, first: id, copies: 1})
	return id
}

// route returns the envelope of a message for the process at index pi of peers.
func (n *network) route(id, pi int, peers []Peer) int {
	if n.msgs[id].To != All {
		return id
	}
	if n.msgs[id].routes == nil {
		n.msgs[id].routes = make([]int, len(peers))
	}
	e := n.msgs[id]
	if e.routes[pi] == 0 {
		e.routes[pi] = n.add(Message{e.From, peers[pi], e.Body}, e.kind)
	}
	return e.routes[pi]
}

// put adds a message to a set; if counted, as one more copy.
func (n *network) put(set []uint64, id int, counted bool) {
	for ; counted && isSet(set, id) && n.msgs[id].copies <= copiesMax; id = n.msgs[id].next {
		if e := n.msgs[id]; e.next == 0 {
			next := n.add(e.Message, e.kind)
			n.msgs[id].next, n.msgs[next].first, n.msgs[next].copies = next, e.first, e.copies+1
		}
	}
	set[id>>6] |= 1 << (id & 63)
}

func (m Message) reaches(p Peer) bool { return m.To == p || m.To == All && m.From != p }

// consumed reports whether receiving msg removes it from the network.
func (m *machine) consumed(msg Message) bool { return m.world.Once || msg.From == Host }

// send implements sink.
func (m *machine) send(msg Message, early bool) {
	if msg.To == Host && m.world.Host != nil && m.proc < len(m.procs) {
		msg.From = m.world.Peers[m.proc]
		m.world.Host(&m.tx, m.ps[m.proc], msg)
		return
	}
	if msg.Body == nil || msg.To != All && !slices.Contains(m.world.Peers, msg.To) {
		return // nobody in this world hears it
	}
	injected := m.proc == len(m.procs)
	if !injected && msg.From != Host {
		msg.From = m.world.Peers[m.proc]
		m.vec.caveats.Early = m.vec.caveats.Early || early
	}
	for i := range m.procs {
		if s := m.procs[i].space; msg.reaches(s.self) {
			for _, pool := range s.pools {
				pool.offer(msg.Body)
			}
		}
	}
	switch {
	case !m.net.used():
	case m.world.Unsynced && !early && !injected:
		m.post(msg, m.net.held[m.proc], injected)
	default:
		m.post(msg, m.net.bag, injected)
	}
}

// post adds a message to a set. A move can be repeated at will, so it adds no copy of a message
// that was in flight before it.
func (m *machine) post(msg Message, set []uint64, injected bool) {
	id, ok := m.net.id(msg)
	if !ok {
		return
	}
	if m.world.PromptHost && msg.From == Host && msg.To != All {
		if injected && len(m.vec.pools) > 0 && !m.vec.partial {
			panic(needSeparateViews) // the check of the shared view leaves moves out
		}
		m.answers = append(m.answers, id)
		return
	}
	m.vec.trial.output(id, 0)
	if s := m.vec.now.steered; s != nil {
		s.post(id)
	}
	if !m.consumed(msg) {
		m.net.put(set, id, false)
		return
	}
	for pi, self := range m.world.Peers {
		if msg.reaches(self) {
			routed := m.net.route(id, pi, m.world.Peers)
			m.net.put(set, routed, !injected || !isSet(m.src[m.net.word:], routed))
		}
	}
}

// broken implements sink.
func (m *machine) broken(what string) {
	m.err = fmt.Errorf("%s: %s", m.world.Peers[m.proc], what)
}

// deliveries yields the steps in which a process receives a message. Of equal copies, it takes the last.
func (m *machine) deliveries(yield func(uint32) bool) bool {
	for w := range m.net.bag {
		for b := m.net.bag[w]; b != 0; b &= b - 1 {
			id := w<<6 | bits.TrailingZeros64(b)
			msg := &m.net.msgs[id]
			if msg.next != 0 && isSet(m.net.bag, msg.next) {
				continue
			}
			for pi, self := range m.world.Peers {
				if msg.reaches(self) && !yield(label(pi, doHear, id)) {
					return false
				}
			}
		}
	}
	return true
}

// hear gives message id to a process, and reports whether a rule takes it.
func (m *machine) hear(pi, id int) (taken bool) {
	p, msg := &m.procs[pi], &m.net.msgs[id]
	m.proc, m.tx.from = pi, msg.From
	for _, ri := range m.net.heard[msg.kind] {
		c := &p.rules[ri]
		m.rule = ri
		if ri == m.drop || m.probe.seen != nil {
			m.look(ri)
		}
		ok := c.hear(&m.tx, msg.Body)
		m.tx.probe = nil
		if !ok {
			if m.alone != nil {
				m.blocks(ri, func() bool { return c.hear(&m.tx, msg.Body) })
			}
			continue
		}
		if !taken && m.consumed(msg.Message) && msg.copies <= copiesMax {
			m.net.bag[id>>6] &^= 1 << (id & 63)
		}
		taken = true
		r := &m.world.Table.Rules[ri]
		if m.told != nil {
			*m.told = append(*m.told, r.name)
		}
		if m.answering {
			m.then = append(m.then, ri)
		}
		m.require(ri, c)
		c.take(&m.tx, msg.Body)
		m.ensure(ri, c)
		if !r.keep {
			break
		}
	}
	return taken
}
