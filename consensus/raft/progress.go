package raft

import (
	"cmp"
	"time"

	"github.com/synodkit/synod/consensus/rule"
)

// progress is what a leader knows of another server, and the flow control towards it.
//
// Entries and snapshot pieces share one window. They are sent again only when an answer shows that
// they were lost, never because time has passed: heartbeats carry no payload, and prompt that answer.
type progress struct {
	Next  Index  // to be sent
	Match Index  // up to here the logs agree
	Told  Index  // the commit index that was sent last
	Asked uint64 // the round that was sent last; 0: it must hear from the leader
	Heard uint64 // the round it has answered
	Since uint64 // answers to earlier rounds may come from an earlier server with this number

	Probing bool   // no payload is sent until an answer shows where to go on
	Flight  uint64 // bytes that were sent since everything had arrived
	Window  uint64 // limits Flight once the server has had to catch up: see arrived. 0: no such limit
	Began   uint64 // Server.ticks when the first of those bytes was sent
	Fastest uint64 // the fewest ticks that a window has taken, plus one; 0: none has arrived

	Snapshot      Index  // that it is catching up from; 0: none
	Offset        uint64 // of the next piece
	PieceRound    uint64 // in which the last piece was sent
	SnapshotRound uint64 // in which the last InstallSnapshot was sent, with or without a piece
}

const (
	entryOverhead   = 32 // bytes that an entry counts for beyond its command
	messageOverhead = 96 // the same for a message, with the commit notice that follows it

	pieceBytesMin  = 1 << 10  // a smaller FlightBytes means one piece at a time
	pieceBytesMax  = 64 << 10 // small, so that a slow link delivers several per election timeout
	windowMin      = 4 << 10  // bytes, with which catching up begins
	windowMessages = 256      // full messages in a window, which bounds the work of one turn
	unansweredMax  = 256      // rounds; a server that is further behind is asked only by heartbeats
)

func (s *server) pieceBytes() uint64 {
	return uint64(min(s.options.MessageBytes, max(s.options.FlightBytes, pieceBytesMin), pieceBytesMax))
}

// room returns how many more bytes may be sent to a server now, in messages of the given size.
func (s *server) room(p *progress, messageBytes uint64) uint64 {
	if p.Probing {
		return 0
	}
	window := min(uint64(s.options.FlightBytes), windowMessages*(messageBytes+messageOverhead))
	if p.Window > 0 {
		window = min(window, p.Window)
	}
	return window - min(window, p.Flight)
}

// sent records payload that has left.
func (s *server) sent(tx *rule.Tx, p *progress, bytes uint64) {
	if p.Flight == 0 && p.Window > 0 {
		p.Began = s.ticks.Get(tx)
	}
	p.Flight += bytes
}

// arrived records that nothing is in flight any more, and adapts the window to the time that it
// spent in queues. Heartbeats to other servers may share those queues, and must not wait so long
// that an election interrupts the transfer.
func (s *server) arrived(tx *rule.Tx, p *progress) {
	if p.Window > 0 && p.Flight > 0 {
		took := s.ticks.Get(tx) - p.Began + 1
		p.Fastest = min(cmp.Or(p.Fastest, took), took)
		switch queued := time.Duration(took-p.Fastest) * s.options.Heartbeat; {
		case queued > s.options.Election/2 && p.Window > windowMin:
			p.Window = max(p.Window/2, windowMin)
		case queued < s.options.Election/4 && 2*p.Flight >= p.Window:
			p.Window *= 2
		case p.Window == windowMin: // the link's latency has risen
			p.Fastest = took
		}
	}
	p.Probing, p.Flight = false, 0
}

// due reports whether a server is to be asked the current round.
func (s *server) due(tx *rule.Tx, p *progress) bool {
	return p.Asked < s.round.Get(tx) && (p.Asked < p.Heard+unansweredMax || p.Asked < s.beat.Get(tx))
}

// owes reports whether there is an AppendEntries to send to a server.
func (s *server) owes(tx *rule.Tx, to rule.Peer) bool {
	p := s.peers[to].Get(tx)
	if s.due(tx, &p) {
		return true
	}
	if p.Next <= s.log.Last(tx) {
		n, _ := s.fit(&p, s.sendable(tx, to, p.Next, 1))
		return n > 0
	}
	return !p.Probing && p.Told < s.commitIndex.Get(tx) && s.news.Expired(tx)
}

// sendable returns up to n entries from next on that a server may get. A learner gets only committed
// entries until one of this term is committed. If it had a later term than all voters, it could neither
// lead nor vote for one whose log ends with its promotion.
func (s *server) sendable(tx *rule.Tx, to rule.Peer, next Index, n uint64) []Entry {
	if s.members.Get(tx).Has(to) && !s.config(tx).All().Has(to) {
		if commit := s.commitIndex.Get(tx); !s.ofThisTerm(tx, commit) {
			n = min(n, max(commit+1, next)-next)
		}
	}
	return s.log.From(tx, next, n)
}

// fit returns how many of the entries go into the next message to a server, and what they count
// for. An entry larger than a message travels alone, and one larger than the window waits until
// nothing else is in flight.
func (s *server) fit(p *progress, es []Entry) (n, bytes uint64) {
	size := uint64(s.options.MessageBytes)
	room, total := s.room(p, size), uint64(messageOverhead)
	for i := range es {
		total += entryOverhead + uint64(len(es[i].Data))
		if total > room && (n > 0 || p.Flight > 0 || p.Probing) || total > size && n > 0 {
			break
		}
		n, bytes = n+1, total
	}
	return n, bytes
}

// piece returns the part of the snapshot that may be sent to a server now, which may be nothing.
func (s *server) piece(p progress, snap Snapshot) []byte {
	size := min(s.pieceBytes(), p.Window)
	if p.Snapshot != snap.Index || p.Probing || p.Flight > 0 && s.room(&p, size) < size+messageOverhead {
		return nil
	}
	end := min(p.Offset+size, uint64(len(snap.Data)))
	return snap.Data[p.Offset:end:end]
}

// advanced extends the timeouts that wait for a server which has just received more.
func (s *server) advanced(tx *rule.Tx, who rule.Peer, p *progress) {
	if p.Snapshot != 0 {
		s.catchUp.Arm(tx, catchUpElections*s.options.Election)
	}
	if e := s.errand.Get(tx); !e.Hand && (e.For &^ e.Ready).Has(who) {
		s.patience.Arm(tx, catchUpElections*s.options.Election)
	}
}

// catchUpElections is how many election timeouts a leader waits for a server that is catching up
// but makes no progress.
const catchUpElections = 10
