package jolteon

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleBuild asks for a payload on top of the highest QC (mkBlockForState in ProposeBlock).
func ruleBuild() rule.Rule[*state] {
	return rule.Upon("Build",
		func(tx *rule.Tx, s *state) bool {
			round := s.round.Get(tx)
			return tx.Given("leader", s.leader(tx) == s.epoch.Self) &&
				tx.Given("first in this round", s.draft.Get(tx).Round != round && chainrules.MaySign(tx, s.epoch, s.proposals, round)) &&
				tx.Given("round is running", s.timedOut.Get(tx) < round && s.timer.Armed(tx))
		},
		func(tx *rule.Tx, s *state) {
			parent := s.high.Get(tx)
			b := s.election.child(parent, s.round.Get(tx), chain.Hash{}, s.switched)
			s.draft.Set(tx, b)
			tx.Early(rule.Host, host.Build{Token: b.Round, Height: b.Height, Parent: parent.Body})
		})
}

// ruleProposeBlock broadcasts the block with its parent's QC (ProposeBlock).
func ruleProposeBlock() rule.Rule[*state] {
	return rule.On("ProposeBlock",
		func(tx *rule.Tx, s *state, m host.Built) bool {
			return tx.Given("awaited", m.Token == s.draft.Get(tx).Round)
		},
		func(tx *rule.Tx, s *state, m host.Built) {
			b := s.draft.Get(tx)
			b.Body = m.Body
			s.draft.Set(tx, block{})
			s.proposals.Say(tx, b.Round, b)
			if parent, ok := s.certified(tx, b.ParentRound); ok {
				s.votes.Attach(tx, parent.Round, parent)
			}
		})
}

// ruleRegisterProposal takes the round's first safe proposal, and has the application execute it on
// its uncommitted ancestors (RegisterProposal, ValidProposal, and cases 1 and 2 of ShouldVote).
func ruleRegisterProposal() rule.Rule[*state] {
	return rule.For("RegisterProposal", leadersProposals,
		func(tx *rule.Tx, s *state, b block) bool {
			return tx.Given("first in this round", s.candidate.Get(tx).Round != b.Round) &&
				tx.Given("extends a certified chain", s.connects(tx, b)) &&
				tx.Given("justified by QC or TC", s.justified(tx, b))
		},
		func(tx *rule.Tx, s *state, b block) {
			parent, _ := s.certified(tx, b.ParentRound)
			s.lock(tx, parent) // a timeout after the vote must report at least this QC
			s.candidate.Set(tx, b)
			if !s.timer.Armed(tx) {
				s.wake(tx)
			}
			tx.Early(rule.Host, host.Validate{Token: b.Round, Height: b.Height, Body: b.Body, Parent: parent.Body})
		})
}

// leadersProposals returns the proposals of the current round. If the round before has both a QC
// and a TC, each may have its own leader. Admission has checked the proposer of a block after a TC.
func leadersProposals(tx *rule.Tx, s *state) []block {
	round, leader, high := s.round.Get(tx), s.leader(tx), s.high.Get(tx)
	blocks := s.proposals.By(tx, leader, round)
	_, lasting := s.election.reputation(high)
	if scheduled := s.schedule.afterTimeout(s.epoch, round, lasting || s.switched); scheduled != leader {
		for _, b := range s.proposals.By(tx, scheduled, round) {
			if !b.consecutive() {
				blocks = append(blocks, b)
			}
		}
	}
	return blocks
}

// connects reports whether b is a well-formed child of a certified block that is committed or
// extends the committed one.
func (s *state) connects(tx *rule.Tx, b block) bool {
	parent, ok := s.certified(tx, b.ParentRound)
	return ok && s.election.wellFormed(parent, b) && s.branch(tx, b) != nil
}

// justified reports whether b's parent is of the round before, or as high as all QCs in its TC.
func (s *state) justified(tx *rule.Tx, b block) bool {
	return b.consecutive() || s.hasTC(tx, b.Round-1, b.ParentRound)
}

// ruleVoteBlock votes for the registered proposal (VoteBlock, and the rounds in ShouldVote).
func ruleVoteBlock() rule.Rule[*state] {
	return rule.On("VoteBlock",
		func(tx *rule.Tx, s *state, m host.Validated) bool {
			b := s.candidate.Get(tx)
			return tx.Given("awaited", m.Token == b.Round && m.Body == b.Body) &&
				tx.Given("valid payload", m.Valid) &&
				tx.Given("not voted", chainrules.MaySign(tx, s.epoch, s.votes, b.Round)) &&
				tx.Given("not timed out", s.timedOut.Get(tx) < b.Round)
		},
		func(tx *rule.Tx, s *state, _ host.Validated) {
			b, to := s.candidate.Get(tx), rule.All
			if s.variant == LeaderVotes {
				to = s.election.leader(b, b.Round+1, s.switched)
			}
			s.votes.SendTo(tx, to, b.Round, b)
		})
}

// ruleOrderVote votes on the highest QC (make_order_vote and safe_to_order_vote in AIP-89). It
// promises that every timeout of this round or a later one reports at least that QC, so a replica
// that has already sent such a timeout must not vote.
func ruleOrderVote() rule.Rule[*state] {
	return rule.Upon("OrderVote",
		func(tx *rule.Tx, s *state) bool {
			round := s.high.Get(tx).Round
			return tx.Given("not voted", round > 0 && chainrules.MaySign(tx, s.epoch, s.orderVotes, round)) &&
				tx.Given("not timed out", s.timedOut.Get(tx) < round)
		},
		func(tx *rule.Tx, s *state) {
			b := s.high.Get(tx)
			s.orderVotes.Say(tx, b.Round, b)
		})
}
