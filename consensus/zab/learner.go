package zab

import (
	"time"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/rule"
)

// stage is how far a leader has come with a learner.
type stage uint8

const (
	disconnected  stage = iota
	connected           // FOLLOWERINFO has arrived
	epochAcked          // ACKEPOCH has arrived
	restoring           // SNAP was sent
	streaming           // DIFF or TRUNC was sent, and proposals follow
	newLeaderSent       // its acknowledgement is awaited
	synced              // that has arrived: its acknowledgements count from now on
	serving             // UPTODATE was sent
)

// learner is a leader's side of a session, as ZooKeeper's LearnerHandler is.
type learner struct {
	Stage   stage
	Session uint64
	Heard   bool // since the last check of the quorum

	AcceptedEpoch uint64
	Promised      bool // it counts towards the quorum of discovery
	Last          zxid // from its ACKEPOCH

	SyncEnd          uint64 // NEWLEADER follows this index
	Sent, Acked      uint64
	Committed, Round uint64 // as last sent

	// Flow control. The window grows while entries are acknowledged quickly, and shrinks before they
	// queue for so long that pings to other members come too late.
	Flight, Window int
	Mark           uint64        // an index that had been sent at some tick
	Delay          time.Duration // since that tick, while Mark is not acknowledged
	Latency        time.Duration // the Delay of the smallest window, which is not due to queues
}

const windowMin = 4 << 10

// recipients is the domain of the rules with which a leader sends, once discovery is over.
func recipients(tx *rule.Tx, s *server) []rule.Peer {
	if !s.is(tx, leading) || s.phase.Get(tx) < synchronization {
		return nil
	}
	return s.history.Others(tx)
}

func (s *server) stage(tx *rule.Tx, p rule.Peer) stage { return s.learners.Get(tx, p).Stage }

func (s *server) quorumAt(tx *rule.Tx, least stage) bool {
	return s.history.Quorum(tx, func(p rule.Peer) bool { return s.stage(tx, p) >= least })
}

func (s *server) sessionOf(tx *rule.Tx, p rule.Peer) session {
	return session{s.epoch.Get(tx), s.learners.Get(tx, p).Session}
}

// fromLearner reports whether a message belongs to this leader's current session with its sender.
func (s *server) fromLearner(tx *rule.Tx, m session) bool {
	return s.is(tx, leading) && m == s.sessionOf(tx, tx.From())
}

func (s *server) acked(tx *rule.Tx, p rule.Peer) uint64 { return s.learners.Get(tx, p).Acked }

// available returns the last index that a learner may get. Observers get only what is committed.
func (s *server) available(tx *rule.Tx, p rule.Peer) uint64 {
	if s.history.Config(tx).Has(p) {
		return s.last(tx)
	}
	return s.history.Committed(tx)
}

// send sends within a session. During broadcast the leader's epochs are on its disk, so that proposals
// can leave while it writes them.
func (s *server) send(tx *rule.Tx, to rule.Peer, m any) {
	if s.phase.Get(tx) == broadcast {
		tx.Early(to, m)
	} else {
		tx.Send(to, m)
	}
}

// acknowledge frees the window up to an index.
func (s *server) acknowledge(tx *rule.Tx, l *learner, index uint64) {
	freed := logrules.Bytes(s.history.Entries(tx, l.Acked, index))
	if l.Acked = max(l.Acked, index); l.Acked >= l.Sent {
		freed = l.Flight // including entries that were compacted meanwhile
	}
	if l.Delay-l.Latency < s.setup.Election/4 && 4*l.Flight >= l.Window {
		l.Window = min(l.Window+freed, s.setup.FlightBytes)
	}
	l.Flight -= freed
}

// measureDelay is called at each tick.
func (s *server) measureDelay(l *learner) {
	if l.Acked >= l.Mark {
		if l.Window <= windowMin {
			l.Latency = l.Delay
		}
		l.Mark, l.Delay = l.Sent, 0
	} else if l.Delay += s.setup.Heartbeat; l.Delay-l.Latency > s.setup.Election/2 {
		l.Window = max(l.Window/2, min(windowMin, l.Window))
	}
}
