package pbft

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch.
type State struct {
	*Protocol
	Thresholds
	Epoch host.Epoch

	// Redeemed, if set, returns the member that a new value should take off the blacklist, or Nobody.
	// Deciding, if set, runs before each decision is sent.
	Redeemed func(*rule.Tx) rule.Peer
	Deciding func(*rule.Tx)

	succession *succession

	position *rule.Var[host.View] // durable, as are the replica's own messages

	last      *rule.Var[Value]    // decided at the height before; the host restores it
	decided   *rule.Var[decision] // the newest, which may not be applied yet
	building  *rule.Var[bool]     // a body for this round has been asked for
	candidate *rule.Var[Vote]     // the proposal that this round has examined
	overdue   *rule.Var[bool]     // a request has waited too long
	timer     *rule.Timer         // unarmed while the replica is idle

	proposals, prepares, commits *rule.Pool[host.View, Value]
	complaints                   *rule.Pool[host.View, struct{}]
	reports                      *rule.Pool[host.View, Vote]
}

type decision struct {
	Height uint64
	Value  Value
}

func newState(space *rule.Space, p *Protocol, e host.Epoch) *State {
	return &State{
		Protocol: p, Thresholds: p.thresholds(e.Members), Epoch: e, succession: p.successionOf(e),

		position: rule.Durable(space, "position", host.View{Height: e.First}),

		last:      rule.Volatile(space, "last", Value{}),
		decided:   rule.Volatile(space, "decided", decision{}),
		building:  rule.Volatile(space, "building", false),
		candidate: rule.Volatile(space, "candidate", Vote{}),
		overdue:   rule.Volatile(space, "overdue", false),
		timer:     space.Timer("round timer"),

		proposals:  p.proposal.Pool(space, e),
		prepares:   p.prepare.Pool(space, e),
		commits:    p.commit.Pool(space, e),
		complaints: p.complaint.Pool(space, e),
		reports:    p.report.Pool(space, e),
	}
}

// Position returns the current height and round.
func (s *State) Position(tx *rule.Tx) host.View { return s.position.Get(tx) }

// Blacklist returns the members that the last decision leaves without turns, oldest first.
func (s *State) Blacklist(tx *rule.Tx) []rule.Peer {
	return s.succession.turnAfter(s.last.Get(tx)).blacklist
}

func (s *State) turn(tx *rule.Tx) turn { return s.succession.current(s.last.Get(tx), s.Position(tx)) }

// Leader returns the leader of the current round.
func (s *State) Leader(tx *rule.Tx) rule.Peer { return s.turn(tx).leader }

// Leads reports whether this replica is the leader.
func (s *State) Leads(tx *rule.Tx) bool { return s.Leader(tx) == s.Epoch.Self }

// Idle reports whether the replica waits for work.
func (s *State) Idle(tx *rule.Tx) bool { return !s.timer.Armed(tx) }

// HasPrepared reports whether a member's prepare for the current round has arrived.
func (s *State) HasPrepared(tx *rule.Tx, member rule.Peer) bool {
	return len(s.prepares.By(tx, member, s.Position(tx))) > 0
}

// MayComplain reports whether the replica is a member and has not complained about this round.
func (s *State) MayComplain(tx *rule.Tx) bool {
	return chainrules.MaySign(tx, s.Epoch, s.complaints, s.Position(tx))
}

// Complain asks for the next round.
func (s *State) Complain(tx *rule.Tx) { s.complaints.Say(tx, s.Position(tx), struct{}{}) }

func (s *State) undecided(tx *rule.Tx) bool { return s.decided.Get(tx).Height < s.Position(tx).Height }

func (s *State) slot(tx *rule.Tx, round uint64) host.View {
	return host.View{Height: s.Position(tx).Height, Round: round}
}

// maySign reports whether the replica is a member and has signed nothing in this pool and slot.
func (s *State) maySign(tx *rule.Tx, pool *rule.Pool[host.View, Value], slot host.View) bool {
	return chainrules.MaySign(tx, s.Epoch, pool, slot)
}

// firstVotes returns the pool of the votes that answer a proposal.
func (s *State) firstVotes() *rule.Pool[host.View, Value] {
	if s.byzantine {
		return s.prepares
	}
	return s.commits
}

// quorums returns the votes that a quorum has cast at this height, up to the current round.
func (s *State) quorums(tx *rule.Tx, pool *rule.Pool[host.View, Value]) (votes []Vote) {
	for round := range s.Position(tx).Round + 1 {
		for _, v := range pool.Quorums(tx, s.slot(tx, round), s.Quorum) {
			votes = append(votes, Vote{round + 1, v})
		}
	}
	return votes
}

// enter begins or resumes a round. Only the first waits for work: a leader change must end in a
// decision, which records the new leader.
func (s *State) enter(tx *rule.Tx, at host.View) {
	s.position.Set(tx, at)
	s.building.Set(tx, false)
	s.candidate.Set(tx, Vote{})
	s.timer.Stop(tx)
	if _, committed := s.commits.Own(tx, at); committed || at.Round > 0 {
		s.wake(tx)
	} else {
		tx.Early(rule.Host, host.Entered{View: at, Leader: int(s.Leader(tx)), Idle: true})
	}
}

// wake starts the round timer, unless it runs.
func (s *State) wake(tx *rule.Tx) {
	at := s.Position(tx)
	if s.Idle(tx) {
		s.timer.Arm(tx, s.Epoch.Timeout(at.Round))
		tx.Early(rule.Host, host.Entered{View: at, Leader: int(s.Leader(tx))})
	}
}
