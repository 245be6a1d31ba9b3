package roundwalk

import (
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus/internal/steer"
	"github.com/synodkit/synod/consensus/rule"
)

// network decides which facts and messages arrive in the first phase.
type network struct {
	random *rand.Rand
	peers  []rule.Peer
	seed   uint64

	// These are drawn once for each walk.
	split, selective float64 // the probabilities of a partition, and of a slot that only some receive
	silence          uint64  // of 8: how often a faulty author shows a process nothing in a slot
	reorder          float64

	sides  uint64 // a bit for each process
	lies   int    // changes what the faulty show
	slots  map[int]*slot
	missed [][]missed // by process, in its last turn
	queue  []steer.Message
	facts  []steer.Message // delivered

	first []steer.Message // to be delivered in this order, before the queue
}

// slot says who receives the facts of correct authors in one slot.
type slot struct {
	number int      // in the order of first use
	heard  []uint64 // by process: a bit for each author
}

type missed struct {
	*slot
	author int
}

func newNetwork(random *rand.Rand, peers []rule.Peer) network {
	n := network{
		random: random, peers: peers, seed: random.Uint64(), slots: map[int]*slot{}, missed: make([][]missed, len(peers)),
		split: oneOf(random, 0, 0.5, 1), selective: oneOf(random, 0.05, 0.3, 0.6),
		silence: oneOf[uint64](random, 0, 0, 2, 5), reorder: oneOf(random, 0, 0.1, 0.8),
	}
	n.partition(false)
	return n
}

// partition draws new sides, for messages and for the slots that are not yet in use.
func (n *network) partition(lossy bool) {
	if lossy && n.random.IntN(4) > 0 {
		n.queue = slices.DeleteFunc(n.queue, func(m steer.Message) bool { return !n.connected(m.From, m.Process) })
	}
	n.sides = 0
	if n.random.Float64() < n.split {
		n.sides = n.random.Uint64()
	}
}

func (n *network) side(process int) int { return int(n.sides >> process & 1) }

// connected reports whether a peer is on the side of a process. The faulty are on both.
func (n *network) connected(peer, process int) bool {
	from := slices.Index(n.peers, rule.Peer(peer))
	return from < 0 || n.side(from) == n.side(process)
}

func (n *network) arrived(process int, f steer.Fact) bool {
	if f.Faulty {
		return n.shows(process, f)
	}
	s := n.slots[f.Slot]
	if s == nil {
		s = n.newSlot()
		n.slots[f.Slot] = s
	}
	heard := s.heard[process]>>f.Author&1 != 0
	if m := (missed{s, f.Author}); !heard && !slices.Contains(n.missed[process], m) {
		n.missed[process] = append(n.missed[process], m)
	}
	return heard
}

func (n *network) newSlot() *slot {
	s, selective := &slot{len(n.slots), make([]uint64, len(n.peers))}, n.random.Float64() < n.selective
	for process := range s.heard {
		for _, author := range n.peers {
			if n.connected(int(author), process) {
				s.heard[process] |= 1 << author
			}
		}
		if selective {
			s.heard[process] &= oneOf(n.random, 0, n.random.Uint64(), s.heard[process])
		}
	}
	return s
}

// shows reports whether a faulty author shows a fact to a process. In each slot it shows nothing, one
// value, some or all. During a partition it treats the processes of one side alike, as twins would.
func (n *network) shows(process int, f steer.Fact) bool {
	audience := process
	if n.sides != 0 {
		audience = n.side(process)
	}
	if n.hash(f.Slot, f.Author, audience, n.lies/8)%8 < n.silence {
		return false
	}
	switch draw := n.hash(f.Slot, f.Author, audience, n.lies, 0); {
	case f.Value == 0 || draw%4 == 0:
		return true
	case draw%4 == 1:
		return n.hash(f.Slot, f.Author, audience, n.lies, f.Value)%2 == 0
	default:
		return draw/4%uint64(f.Values) == uint64(f.Value-1)
	}
}

// hash mixes numbers with the finalizer of SplitMix64.
func (n *network) hash(numbers ...int) uint64 {
	h := n.seed
	for _, x := range numbers {
		h += uint64(x) + 0x9e3779b97f4a7c15
		h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
		h = (h ^ h>>27) * 0x94d049bb133111eb
		h ^= h >> 31
	}
	return h
}

// release lets one fact arrive that a process has missed, mostly a recent one.
func (n *network) release(process int) {
	if len(n.missed[process]) == 0 {
		return
	}
	m := oneOf(n.random, n.missed[process]...)
	for range 2 {
		if other := oneOf(n.random, n.missed[process]...); other.number > m.number {
			m = other
		}
	}
	m.heard[process] |= 1 << m.author
}

// send queues messages. A fact arrives only once, and what the faulty send in any order.
func (n *network) send(messages []steer.Message) {
	for _, m := range messages {
		at := len(n.queue)
		if !slices.Contains(n.peers, rule.Peer(m.From)) {
			at = n.random.IntN(at + 1)
		}
		if !m.Fact || !slices.Contains(n.queue, m) && !slices.Contains(n.facts, m) {
			n.queue = slices.Insert(n.queue, at, m)
		}
	}
}

// repeat sends a process that has crashed the facts that it had received as messages. It keeps
// their order, as the journal of the host does.
func (n *network) repeat(process int) {
	again := slices.DeleteFunc(slices.Clone(n.facts), func(m steer.Message) bool { return m.Process != process })
	n.facts = slices.DeleteFunc(n.facts, func(m steer.Message) bool { return m.Process == process })
	n.first = append(again, n.first...)
}

// next removes a message that can be delivered. A timely network takes the oldest.
func (n *network) next(timely bool) (steer.Message, bool) {
	if len(n.first) > 0 {
		m := n.first[0]
		n.first = n.first[1:]
		return m, true
	}
	start := 0
	if !timely && len(n.queue) > 0 && n.random.Float64() < n.reorder {
		start = n.random.IntN(len(n.queue))
	}
	for i := range n.queue {
		at := (start + i) % len(n.queue)
		if m := n.queue[at]; timely || n.connected(m.From, m.Process) {
			n.queue = slices.Delete(n.queue, at, at+1)
			return m, true
		}
	}
	return steer.Message{}, false
}
