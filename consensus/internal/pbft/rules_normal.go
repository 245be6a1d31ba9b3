package pbft

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleStart begins the height after an applied one, or resumes the stored round after a start.
//
// If the decided value has outlived a leader change, it names the leader that was replaced. The
// replica then complains at once, so that this leader does not return.
func ruleStart(name string) rule.Rule[*State] {
	return rule.On(name,
		func(*rule.Tx, *State, host.Applied) bool { return true },
		func(tx *rule.Tx, s *State, m host.Applied) {
			was, last := s.Position(tx), s.decided.Get(tx).Value
			s.last.Set(tx, last)
			if m.Height < was.Height {
				s.enter(tx, was)
				if was == (host.View{Height: s.Epoch.First}) && s.succession.handover.lasting() {
					s.keepReplaced(tx, notedChange(s.Epoch), s.succession.handover)
				}
				return
			}
			next := host.View{Height: m.Height + 1}
			s.proposals.Floor(tx, next)
			s.prepares.Floor(tx, next)
			s.commits.Floor(tx, next)
			s.complaints.Floor(tx, next)
			s.reports.Floor(tx, next)
			s.enter(tx, next)
			s.keepReplaced(tx, was, last)
		})
}

// keepReplaced complains if the leader is one that the replica had left behind at the height before.
func (s *State) keepReplaced(tx *rule.Tx, was host.View, last Value) {
	replaced := was.Height+1 == s.Position(tx).Height && was.Round > last.Round
	if replaced && s.Leader(tx) == s.succession.decode(last).leader && s.MayComplain(tx) {
		s.Complain(tx)
	}
}

// ruleLearn takes a decision that the host has verified: a forwarded one, or that of a snapshot.
func ruleLearn(name string) rule.Rule[*State] {
	return rule.On(name,
		func(*rule.Tx, *State, host.Learned) bool { return true },
		func(tx *rule.Tx, s *State, m host.Learned) {
			s.decided.Set(tx, decision{m.Height, s.provenValue(m.Proof)})
		})
}

// ruleWake starts an idle round once there is something to propose.
func ruleWake(name string) rule.Rule[*State] {
	return rule.On(name,
		func(tx *rule.Tx, s *State, m host.Work) bool {
			return tx.Given("for this round", m.View == s.Position(tx))
		},
		func(tx *rule.Tx, s *State, _ host.Work) { s.wake(tx) })
}

// ruleBuild asks for a new body.
func ruleBuild(name string) rule.Rule[*State] {
	return rule.Upon(name,
		func(tx *rule.Tx, s *State) bool {
			return tx.Given("leader", s.Leads(tx)) &&
				tx.Given("proposal is due", s.owesProposal(tx)) &&
				tx.Given("unbound", s.unbound(tx))
		},
		func(tx *rule.Tx, s *State) {
			at := s.Position(tx)
			s.building.Set(tx, true)
			tx.Early(rule.Host, host.Build{Token: at.Round, Height: at.Height})
		})
}

func (s *State) owesProposal(tx *rule.Tx) bool {
	return !s.building.Get(tx) && s.maySign(tx, s.proposals, s.Position(tx)) && !s.Idle(tx)
}

// rulePropose broadcasts a new value. The leader's own vote shares the disk write.
func rulePropose(name string) rule.Rule[*State] {
	return rule.On(name,
		func(tx *rule.Tx, s *State, m host.Built) bool {
			return tx.Given("for this round", s.Position(tx) == host.View{Height: m.Height, Round: m.Token})
		},
		func(tx *rule.Tx, s *State, m host.Built) {
			at, redeemed := s.Position(tx), Nobody
			if s.Redeemed != nil {
				redeemed = s.Redeemed(tx)
			}
			v := s.succession.value(s.turn(tx), m.Body, at.Round, redeemed)
			s.candidate.Set(tx, Vote{at.Round + 1, v})
			s.proposals.Say(tx, at, v)
			if s.maySign(tx, s.firstVotes(), at) { // before it switched, it may have voted for another leader
				s.firstVotes().Say(tx, at, v)
			}
		})
}

// ruleExamine has the application validate the leader's first sound proposal.
func ruleExamine(name string) rule.Rule[*State] {
	return rule.For(name,
		func(tx *rule.Tx, s *State) []Value { return s.proposals.By(tx, s.Leader(tx), s.Position(tx)) },
		func(tx *rule.Tx, s *State, v Value) bool {
			return tx.Given("first in this round", s.candidate.Get(tx).Timestamp == 0) &&
				tx.Given("sound", s.sound(tx, v))
		},
		func(tx *rule.Tx, s *State, v Value) {
			at := s.Position(tx)
			s.candidate.Set(tx, Vote{at.Round + 1, v})
			s.wake(tx)
			tx.Early(rule.Host, host.Validate{Token: at.Height, Height: at.Height, Body: v.Body})
		})
}

func (s *State) awaits(tx *rule.Tx, m host.Validated) bool {
	c := s.candidate.Get(tx)
	return c.Timestamp > 0 && m.Body == c.Value.Body && m.Token == s.Position(tx).Height
}

// rulePrepare votes for a valid proposal. A member that has complained abstains, or a leader could
// outrun the complaints by finishing each height before they arrive.
func rulePrepare(name string) rule.Rule[*State] {
	return rule.On(name,
		func(tx *rule.Tx, s *State, m host.Validated) bool {
			return tx.Given("awaited", s.awaits(tx, m)) &&
				tx.Given("valid", m.Valid) &&
				tx.Given("not voted", s.maySign(tx, s.firstVotes(), s.Position(tx))) &&
				tx.Given("not complained", s.MayComplain(tx))
		},
		func(tx *rule.Tx, s *State, _ host.Validated) {
			s.firstVotes().Say(tx, s.Position(tx), s.candidate.Get(tx).Value)
		})
}

// ruleCommit votes for a value that a quorum has prepared. A commit in a round that the replica has
// left would be missing from its report.
func ruleCommit(name string) rule.Rule[*State] {
	return rule.For(name,
		func(tx *rule.Tx, s *State) []Vote { return s.quorums(tx, s.prepares) },
		func(tx *rule.Tx, s *State, v Vote) bool {
			return tx.Given("round not left", v.Timestamp > s.Position(tx).Round) &&
				tx.Given("not voted", s.maySign(tx, s.commits, s.slot(tx, v.Timestamp-1)))
		},
		func(tx *rule.Tx, s *State, v Vote) {
			s.wake(tx) // see host.Traits.FastReads
			s.commits.Say(tx, s.slot(tx, v.Timestamp-1), v.Value)
		})
}

// ruleDecide delivers a value that a quorum has committed in one round.
func ruleDecide(name string) rule.Rule[*State] {
	return rule.For(name,
		func(tx *rule.Tx, s *State) []Vote { return s.quorums(tx, s.commits) },
		func(tx *rule.Tx, s *State, _ Vote) bool { return tx.Given("undecided", s.undecided(tx)) },
		func(tx *rule.Tx, s *State, v Vote) {
			at := s.slot(tx, v.Timestamp-1)
			s.decided.Set(tx, decision{at.Height, v.Value})
			if s.Deciding != nil {
				s.Deciding(tx)
			}
			tx.Early(rule.Host, host.Decide{
				Height: at.Height, Bodies: []chain.Hash{v.Value.Body},
				Cites: []host.Citation{s.commit.Cite(at, v.Value)}, Proof: s.proofs.Append(nil, v),
			})
		}).Ensures("one delivery per height", func(before, after *rule.Tx, s *State) bool {
		return s.decided.Get(after).Height > s.decided.Get(before).Height
	})
}
