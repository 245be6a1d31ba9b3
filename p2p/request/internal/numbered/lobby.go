package numbered

import (
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
	"github.com/synodkit/synod/stm/tmap"
)

// lobby leads calls to the client of their peer, and keeps them in order while that has no stream or
// no place. No method waits.
type lobby struct {
	lines *tmap.Map[p2p.PeerID, line]
}

// line is what the lobby knows of one peer. It is deleted when it has no call and nobody holds it.
type line struct {
	waiting persist.Sorted[uint64, *call] // by ticket
	wanted  load                          // by the waiting calls
	tickets uint64                        // the latest
	client  *client                       // nil unless a stream is ready
	holds   int                           // one for each running Start, and one for a refusal

	refusal error // why the latest stream was refused, if the peer lacks the protocol
	refused bool  // a stream has been refused since the peer connected
}

func newLobby() *lobby { return &lobby{tmap.New[p2p.PeerID, line]().Label("request.lobby")} }

func (l *lobby) line(tx *stm.Tx, peer p2p.PeerID) line {
	n, _ := l.lines.Get(tx, peer)
	return n
}

func (l *lobby) change(tx *stm.Tx, peer p2p.PeerID, edit func(*line)) {
	n := l.line(tx, peer)
	edit(&n)
	if n.holds == 0 && n.waiting.Len() == 0 {
		l.lines.Delete(tx, peer)
		return
	}
	l.lines.Set(tx, peer, n)
}

// enter opens a call, or puts it at the end of its peer's line.
func (l *lobby) enter(tx *stm.Tx, k *call) {
	n := l.line(tx, k.peer)
	if n.client != nil && n.waiting.Len() == 0 && n.client.open(tx, k) {
		return
	}
	l.change(tx, k.peer, func(n *line) {
		n.tickets++
		n.waiting = n.waiting.Set(n.tickets, k)
		n.wanted = n.wanted.plus(k.load)
		k.state.Set(tx, callState{ticket: n.tickets})
	})
	l.admit(tx, k.peer)
}

// remove takes a call out of its line.
func (l *lobby) remove(tx *stm.Tx, ticket uint64, k *call) {
	l.change(tx, k.peer, func(n *line) {
		n.waiting = n.waiting.Delete(ticket)
		n.wanted = n.wanted.minus(k.load)
	})
}

// admit opens as many waiting calls as have a place, and makes room for the others. It must follow
// whatever frees a place, abandons a call or changes a line.
func (l *lobby) admit(tx *stm.Tx, peer p2p.PeerID) {
	n := l.line(tx, peer)
	if n.client == nil || n.waiting.Len() == 0 {
		return
	}
	n.client.makeRoom(tx, n.wanted)
	for ticket, k := range n.waiting.All() {
		if !n.client.open(tx, k) {
			return
		}
		l.remove(tx, ticket, k)
	}
}

// attach sends a peer's calls to a client.
func (l *lobby) attach(tx *stm.Tx, c *client) {
	l.change(tx, c.peer, func(n *line) { n.client, n.refusal = c, nil })
	l.admit(tx, c.peer)
}

// detach undoes attach, unless another client has taken over.
func (l *lobby) detach(tx *stm.Tx, c *client) {
	l.change(tx, c.peer, func(n *line) {
		if n.client == c {
			n.client = nil
		}
	})
}

// hold keeps a peer's line until release, and returns its latest ticket.
func (l *lobby) hold(tx *stm.Tx, peer p2p.PeerID) uint64 {
	l.change(tx, peer, func(n *line) { n.holds++ })
	return l.line(tx, peer).tickets
}

func (l *lobby) release(tx *stm.Tx, peer p2p.PeerID) {
	l.change(tx, peer, func(n *line) { n.holds-- })
}

// refuse notes that a peer lacks the protocol, and fails the waiting calls up to a ticket. It reports
// whether that is the peer's first refusal, which holds the line until forgetRefusal.
func (l *lobby) refuse(tx *stm.Tx, peer p2p.PeerID, last uint64, err error) (first bool) {
	before := l.line(tx, peer)
	l.change(tx, peer, func(n *line) { n.refusal, n.refused = err, true })
	if !before.refused {
		l.hold(tx, peer)
	}
	for ticket, k := range before.waiting.Below(last + 1) {
		l.remove(tx, ticket, k)
		k.finish(tx, Outcome{Err: err, Unsent: true})
	}
	return !before.refused
}

func (l *lobby) forgetRefusal(tx *stm.Tx, peer p2p.PeerID) {
	l.change(tx, peer, func(n *line) { n.refusal, n.refused = nil, false })
	l.release(tx, peer)
}
