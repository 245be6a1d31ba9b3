package zab

import (
	"time"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

type role uint8

const (
	starting role = iota
	looking
	following // or observing
	leading
)

type phase uint8

const (
	election phase = iota
	discovery
	synchronization
	broadcast
)

// promise is acceptedEpoch, with the member that offered it first.
type promise struct {
	Epoch uint64
	To    rule.Peer // rule.Host if the epoch was learned otherwise
}

// Server is the state of one member. It belongs to the rules.
type Server opaque.State

// server holds the cells of a Server.
type server struct {
	self     rule.Peer
	setup    replog.Setup
	requests *logrules.Requests

	history      *logrules.Log
	accepted     *rule.Var[promise]
	currentEpoch *rule.Var[uint64] // of the last NEWLEADER

	role    *rule.Var[role]
	phase   *rule.Var[phase]
	epoch   *rule.Var[uint64] // that this member leads or follows; 0 until it is known
	timeout *rule.Timer
	tick    *rule.Timer // for pings and repeated notifications

	clock    *rule.Var[uint64] // logicalClock: the round of the election
	vote     *rule.Var[vote]   // names the leader once the election is over
	received logrules.PerPeer[notification]
	finalize *rule.Timer

	link *rule.Var[link] // of a follower

	// Of a leader.
	learners logrules.PerPeer[learner]
	initial  *rule.Var[uint64] // the end of the history that it began with
	reconfig *rule.Var[uint64] // the ID of its last change of voters
}

// link is a learner's side of its session.
type link struct {
	Number uint64
	Open   bool // the history is a prefix of the leader's, and nothing is known to be lost
	Round  uint64
	AckDue bool
}

func newServer(s *rule.Space, setup replog.Setup) *server {
	history := logrules.NewLog(s, setup)
	return &server{
		self: s.Self(), setup: setup, history: history, requests: logrules.NewRequests(s, setup, history),
		accepted:     rule.Durable(s, "acceptedEpoch", promise{}),
		currentEpoch: rule.Durable(s, "currentEpoch", uint64(0)),
		role:         rule.Volatile(s, "state", starting),
		phase:        rule.Volatile(s, "zabState", election),
		epoch:        rule.Volatile(s, "epoch", uint64(0)),
		timeout:      s.Timer("timeout"),
		tick:         s.Timer("tick"),
		clock:        rule.Volatile(s, "logicalClock", uint64(0)),
		vote:         rule.Volatile(s, "currentVote", vote{}),
		received:     logrules.NewPerPeer[notification](s, "receiveVotes", history),
		finalize:     s.Timer("finalizeWait"),
		link:         rule.Volatile(s, "link", link{}),
		learners:     logrules.NewPerPeer[learner](s, "learners", history),
		initial:      rule.Volatile(s, "initialHistory", uint64(0)),
		reconfig:     rule.Volatile(s, "reconfig", uint64(0)),
	}
}

func (s *server) is(tx *rule.Tx, r role) bool { return s.role.Get(tx) == r }

func (s *server) leadsIn(tx *rule.Tx, p phase) bool { return s.is(tx, leading) && s.phase.Get(tx) == p }

func (s *server) last(tx *rule.Tx) uint64 { return s.history.Last(tx).Index }

func (s *server) summary(tx *rule.Tx) summary {
	return summary{s.currentEpoch.Get(tx), s.history.Last(tx)}
}

func (s *server) selfVote(tx *rule.Tx) vote { return vote{true, s.summary(tx), s.self} }

// become takes a role, and forgets all that belongs to the previous one.
func (s *server) become(tx *rule.Tx, r role, p phase, clock uint64, v vote) {
	s.role.Set(tx, r)
	s.clock.Set(tx, clock)
	s.vote.Set(tx, v)
	s.epoch.Set(tx, 0)
	s.received.Clear(tx)
	s.finalize.Stop(tx)
	s.link.Set(tx, link{})
	s.learners.Clear(tx)
	s.reconfig.Set(tx, 0)
	s.enter(tx, p)
}

// enter begins a phase. The host knows of a leader only during broadcast.
func (s *server) enter(tx *rule.Tx, p phase) {
	s.phase.Set(tx, p)
	s.resetTimeout(tx)
	l := replog.Leadership{Term: s.accepted.Get(tx).Epoch}
	if p == broadcast {
		l.Leader, l.Known = s.vote.Get(tx).Leader, true
	}
	s.requests.SetLeadership(tx, l)
}

// initLimit is how many election timeouts a step before broadcast may take. It includes disk writes.
const initLimit = 3

func (s *server) resetTimeout(tx *rule.Tx) {
	d := s.setup.Election
	switch {
	case s.is(tx, looking):
		d += time.Duration(s.setup.Random() * float64(d))
	case s.phase.Get(tx) != broadcast:
		d *= initLimit
	case s.is(tx, leading):
		d += d / 2
	}
	s.timeout.Arm(tx, d)
}

// fromLeader reports whether this member follows the sender of the message.
func (s *server) fromLeader(tx *rule.Tx) bool {
	return s.is(tx, following) && s.vote.Get(tx).Leader == tx.From()
}

func (s *server) inEpoch(tx *rule.Tx, m session) bool {
	return s.fromLeader(tx) && m.Epoch == s.epoch.Get(tx)
}

func (s *server) newSession(tx *rule.Tx, m session) bool {
	return s.inEpoch(tx, m) && m.Number > s.link.Get(tx).Number
}

func (s *server) inSession(tx *rule.Tx, m session) bool {
	l := s.link.Get(tx)
	return s.inEpoch(tx, m) && l.Open && m.Number == l.Number
}
