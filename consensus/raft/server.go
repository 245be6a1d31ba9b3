package raft

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// role is what a server is in its term.
type role uint8

// The roles. A hopeful server asks who would vote for it, before it disturbs anybody with a new term.
const (
	follower role = iota
	hopeful
	candidate
	leader
)

// String is the role's name.
func (r role) String() string { return [...]string{"follower", "hopeful", "candidate", "leader"}[r] }

// Server is the state of one server: that of figure 3.1, and what the extensions need. It belongs to the rules.
type Server opaque.State

// server holds the cells of a Server.
type server struct {
	self    rule.Peer
	options Options
	hosting hosting
	random  func() float64
	lists   [32][]rule.Peer // of small sets, so that guards need not allocate

	currentTerm *rule.Var[Term]
	votedFor    *rule.Var[Servers] // one, or nobody
	log         *rule.Log[Entry]
	snapshot    *rule.Var[Snapshot]
	configs     *rule.Var[[2]placed] // the newest in the log, committed or not, and the one before. All older ones are committed
	status      *rule.Var[status]
	seen        *rule.Var[Servers] // known to have stored an entry, at any time

	role        *rule.Var[role]
	leader      *rule.Var[Servers] // as Standing.Leader
	votes       *rule.Var[Servers]
	commitIndex *rule.Var[Index]
	lastApplied *rule.Var[Index]
	started     *rule.Var[bool]
	incoming    *rule.Var[Snapshot] // as much as is there
	halted      *rule.Var[bool]
	members     *rule.Var[Servers] // voters and learners, as the host has last listed them
	rejected    *rule.Var[rejection]
	large       *largeSnapshot // nil unless hosting is replicaHost

	// Of a leader.
	peers  []*rule.Var[progress]
	active *rule.Var[Servers] // that have answered since a quorum last did
	ticks  *rule.Var[uint64]  // heartbeats in this term: a coarse clock

	// A round is a question to everybody, "do I lead?". It is carried by AppendEntries; an answer to a later one answers all before.
	round     *rule.Var[uint64]
	confirmed *rule.Var[uint64] // the last round that a quorum has answered
	beat      *rule.Var[uint64] // the last round that every server is to be asked
	reads     *rule.Var[[]reading]
	errand    *rule.Var[errand]

	election  *rule.Timer // for a leader: until it has lost its followers
	heartbeat *rule.Timer
	news      *rule.Timer // then others are told what is committed, unless entries have told them
	loyalty   *rule.Timer // while it runs, nobody gets a vote: there is a leader
	patience  *rule.Timer // for the errand
	lease     *rule.Timer // until it expires nobody else can be elected
	leasing   *rule.Timer // the same, if round leaseRound is answered
	announce  *rule.Timer // until the next seenNotice
	catchUp   *rule.Timer // runs while a server that catches up from a snapshot makes progress
	leaseOf   *rule.Var[uint64]
}

// placed is a configuration and its entry.
type placed struct {
	Configuration
	At Index
}

type reading struct{ ID, Round uint64 }

// errand is what a leader does once some servers have its log: it makes them the members, or one of them the leader.
type errand struct {
	ID    uint64
	For   Servers // nobody: there is none
	Hand  bool    // over, to For
	Upto  Index
	Round uint64  // that began with the request
	Ready Servers // that have shown in Round or later that they have the log as far as Upto
}

// newServer declares the state of a server whose peers have numbers below the given limit.
func newServer(s *rule.Space, o Options, h hosting, numbers int) *server {
	first := placed{Configuration: Configuration{New: o.Servers}}
	sv := &server{
		self: s.Self(), options: o, hosting: h, random: o.Random,
		currentTerm: rule.Durable(s, "currentTerm", Term(0)),
		votedFor:    rule.Durable(s, "votedFor", Servers(0)),
		log:         rule.NewLog[Entry](s, "log"),
		snapshot:    rule.Durable(s, "snapshot", Snapshot{Config: first.Configuration}),
		configs:     rule.Durable(s, "configs", [2]placed{first, first}),
		role:        rule.Volatile(s, "role", follower),
		leader:      rule.Volatile(s, "leader", Servers(0)),
		votes:       rule.Volatile(s, "votes", Servers(0)),
		commitIndex: rule.Volatile(s, "commitIndex", Index(0)),
		lastApplied: rule.Volatile(s, "lastApplied", Index(0)),
		started:     rule.Volatile(s, "started", false),
		incoming:    rule.Volatile(s, "incoming", Snapshot{}),
		round:       rule.Volatile(s, "round", uint64(0)),
		confirmed:   rule.Volatile(s, "confirmed", uint64(0)),
		reads:       rule.Volatile(s, "reads", []reading(nil)),
		errand:      rule.Volatile(s, "errand", errand{}),
		election:    s.Timer("election"),
		heartbeat:   s.Timer("heartbeat"),
		news:        s.Timer("news"),
		loyalty:     s.Timer("loyalty"),
		patience:    s.Timer("patience"),
		lease:       s.Timer("lease"),
		leasing:     s.Timer("leasing"),
		leaseOf:     rule.Volatile(s, "leaseOf", uint64(0)),
		status:      rule.DurableAdded(s, "status", unrecorded),
		seen:        rule.DurableAdded(s, "seen", Servers(0)),
		halted:      rule.Volatile(s, "halted", false),
		members:     rule.Volatile(s, "members", Servers(0)),
		rejected:    rule.Volatile(s, "rejected", rejection{}),
		active:      rule.Volatile(s, "active", Servers(0)),
		ticks:       rule.Volatile(s, "ticks", uint64(0)),
		beat:        rule.Volatile(s, "beat", uint64(0)),
		announce:    s.Timer("announce"),
		catchUp:     s.Timer("catchUp"),
	}
	if h == replicaHost {
		sv.large = newLargeSnapshot(s)
	}
	if sv.random == nil {
		sv.random = golden(float64(s.Self()))
	}
	for set := range sv.lists {
		sv.lists[set] = Servers(set).List()
	}
	for p := range numbers {
		sv.peers = append(sv.peers, rule.Volatile(s, fmt.Sprint("peer", p), progress{}))
	}
	return sv
}

func (s *server) list(set Servers) []rule.Peer {
	if set < Servers(len(s.lists)) {
		return s.lists[set]
	}
	return set.List()
}

func (s *server) is(tx *rule.Tx, r role) bool { return s.role.Get(tx) == r }

// config is the newest configuration in the log: it counts from when it is there (section 4.1).
func (s *server) config(tx *rule.Tx) placed { return s.configs.Get(tx)[0] }

// become changes the role, within the term or with a new one. What a leader knows ends with its leadership.
func (s *server) become(tx *rule.Tx, r role, who Servers) {
	was := s.role.Get(tx)
	if r == was && who == s.leader.Get(tx) {
		return
	}
	s.role.Set(tx, r)
	s.leader.Set(tx, who)
	s.votes.Set(tx, 0)
	if was == leader {
		for _, p := range s.peers {
			p.Set(tx, progress{})
		}
		s.round.Set(tx, 0)
		s.beat.Set(tx, 0)
		s.ticks.Set(tx, 0)
		s.active.Set(tx, 0)
		s.confirmed.Set(tx, 0)
		s.leaseOf.Set(tx, 0)
		s.reads.Set(tx, nil)
		s.errand.Set(tx, errand{})
		s.lease.Stop(tx)
	}
	s.reportLeader(tx)
}

// enter is to learn of a newer term.
func (s *server) enter(tx *rule.Tx, t Term) {
	s.setTerm(tx, t)
	s.votedFor.Set(tx, 0)
	s.become(tx, follower, 0)
}

// patient arms the election timer anew, at random (section 3.4).
func (s *server) patient(tx *rule.Tx) {
	d := s.options.Election
	s.election.Arm(tx, d+min(max(time.Duration(s.random()*float64(d)), 0), d))
}

// loyal reports that there is a leader, as far as this server knows.
func (s *server) loyal(tx *rule.Tx) bool { return s.loyalty.Armed(tx) && !s.loyalty.Expired(tx) }

// follow is to have heard from the leader.
func (s *server) follow(tx *rule.Tx) {
	s.become(tx, follower, SetOf(tx.From()))
	s.loyalty.Arm(tx, s.options.Election)
	s.patient(tx)
}

func (s *server) stand(tx *rule.Tx, told bool) {
	t := s.currentTerm.Get(tx) + 1
	s.setTerm(tx, t)
	s.votedFor.Set(tx, SetOf(s.self))
	s.become(tx, candidate, 0)
	s.votes.Set(tx, SetOf(s.self))
	s.patient(tx)
	s.ask(tx, requestVote{t, s.log.Last(tx), s.lastTerm(tx), told})
}

// ask is to say something to all other members.
func (s *server) ask(tx *rule.Tx, m any) {
	for _, p := range s.list(s.config(tx).All() &^ SetOf(s.self)) {
		s.tellSeen(tx, p) // ahead of the request, so that a server which has lost its log does not vote
		tx.Send(p, m)
	}
}
