package kraft

import (
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

type state uint8

const (
	starting state = iota
	unattached
	follower
	prospective
	candidate
	leader
	resigned
)

// quorumState is what a member stores of the elections.
type quorumState struct {
	Epoch            uint64
	VotedFor, Leader rule.Peer
}

// Server is the state of one member. It belongs to the rules.
type Server opaque.State

// server holds the cells of a Server.
type server struct {
	self     rule.Peer
	setup    replog.Setup
	requests *logrules.Requests

	log    *logrules.Log // its commit index is the high watermark
	quorum *rule.Var[quorumState]

	state   *rule.Var[state]
	support logrules.PerPeer[bool] // votes or pre-votes; for a leader, fetches since a majority last had
	timeout *rule.Timer            // the fetch, election or check-quorum timeout
	retry   *rule.Timer            // repeats the request of this state

	// Of a follower.
	answered *rule.Var[bool] // has_fetch_success
	fetchDue *rule.Var[bool]
	round    *rule.Var[uint64]

	// Of a leader.
	epochStart *rule.Var[uint64] // the length of the log before its first entry
	replicas   logrules.PerPeer[replica]
	maxWait    *rule.Timer // of the oldest waiting fetch
	report     *rule.Timer
}

// replica is what a leader knows of a follower or an observer.
type replica struct {
	EndOffset uint64
	Fetched   bool // since the last BeginQuorumEpoch
	Waiting   bool // Fetch is not answered yet
	Fetch     fetchRequest
}

func newServer(s *rule.Space, setup replog.Setup) *server {
	log := logrules.NewLog(s, setup)
	return &server{
		self: s.Self(), setup: setup, log: log, requests: logrules.NewRequests(s, setup, log),
		quorum:     rule.Durable(s, "quorumState", quorumState{0, nobody, nobody}),
		state:      rule.Volatile(s, "state", starting),
		support:    logrules.NewPerPeer[bool](s, "support", log),
		timeout:    s.Timer("timeout"),
		retry:      s.Timer("retry"),
		answered:   rule.Volatile(s, "answered", false),
		fetchDue:   rule.Volatile(s, "fetchDue", false),
		round:      rule.Volatile(s, "leaderRound", uint64(0)),
		epochStart: rule.Volatile(s, "epochStart", uint64(0)),
		replicas:   logrules.NewPerPeer[replica](s, "replicas", log),
		maxWait:    s.Timer("maxWait"),
		report:     s.Timer("report"),
	}
}

func (s *server) is(tx *rule.Tx, states ...state) bool {
	return slices.Contains(states, s.state.Get(tx))
}

func (s *server) epoch(tx *rule.Tx) uint64 { return s.quorum.Get(tx).Epoch }

func (s *server) header(tx *rule.Tx) header {
	q := s.quorum.Get(tx)
	if s.is(tx, leader) || s.answered.Get(tx) {
		return header{q.Epoch, q.Leader}
	}
	return header{s.epoch(tx), nobody}
}

func (s *server) hasMajority(tx *rule.Tx) bool {
	return s.log.Quorum(tx, func(p rule.Peer) bool { return s.support.Get(tx, p) })
}

func (s *server) onlyVoter(tx *rule.Tx) bool {
	return s.log.Quorum(tx, func(rule.Peer) bool { return false })
}

func (s *server) endOffset(tx *rule.Tx, p rule.Peer) uint64 { return s.replicas.Get(tx, p).EndOffset }

// transition enters a state, and forgets all that belongs to the previous one.
func (s *server) transition(tx *rule.Tx, to state, q quorumState) {
	s.enter(tx, to, q)
	s.resetTimeout(tx)
}

// enter is transition, but leaves the timeout running.
func (s *server) enter(tx *rule.Tx, to state, q quorumState) {
	if q != s.quorum.Get(tx) {
		s.quorum.Set(tx, q)
	}
	s.state.Set(tx, to)
	s.support.Clear(tx)
	s.replicas.Clear(tx)
	s.answered.Set(tx, false)
	s.fetchDue.Set(tx, to == follower)
	s.round.Set(tx, 0)
	s.resetRetry(tx)
	s.requests.SetLeadership(tx, replog.Leadership{Term: q.Epoch})
}

func (s *server) resetTimeout(tx *rule.Tx) {
	switch d := s.setup.Election; {
	case s.is(tx, leader):
		s.timeout.Arm(tx, d+d/2)
	case s.is(tx, follower):
		s.timeout.Arm(tx, d+s.jitter(d/2))
	case s.is(tx, unattached, resigned) && s.onlyVoter(tx):
		s.timeout.Arm(tx, 0)
	default:
		s.timeout.Arm(tx, d+s.jitter(d))
	}
}

func (s *server) resetRetry(tx *rule.Tx) { s.retry.Arm(tx, s.setup.Election/2) }

func (s *server) jitter(limit time.Duration) time.Duration {
	return time.Duration(s.setup.Random() * float64(limit))
}
