package bullshark

import (
	"slices"

	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/rule"
)

func linksToAnchor(_ dag.Committee, _ dag.Graph, v *dag.Vertex, slot dag.Slot) dag.Ref {
	return v.Vote(slot)
}

// hasVotes reports whether draft's parents commit the anchor, or rule that out (enough_votes).
func hasVotes(c dag.Committee, g dag.Graph, draft *dag.Vertex, slot dag.Slot) bool {
	_, votes, others := c.Votes(g, draft, slot)
	return votes >= c.Third || others >= c.Quorum
}

func waiting(tx *rule.Tx, s *state) []*dag.Vertex { return s.dag.Waiting(tx) }

// ruleVote promises the author that the member holds the batch and the history (process_header).
func ruleVote() rule.Rule[*state] {
	return rule.For("Vote", waiting,
		func(tx *rule.Tx, s *state, v *dag.Vertex) bool {
			_, voted := s.votes.Own(tx, positionOf(v))
			return tx.Given("once per author and round", s.dag.Epoch.Voting() && !voted) &&
				tx.Given("batch stored", !s.dag.NeedsBatch(tx, v)) &&
				tx.Given("has the history", s.dag.HasHistory(tx, v))
		},
		func(tx *rule.Tx, s *state, v *dag.Vertex) {
			s.votes.SendTo(tx, v.Author, positionOf(v), v.Digest)
			if v.Author != s.dag.Epoch.Self {
				s.votes.SendTo(tx, s.witness(v.Author), positionOf(v), v.Digest)
			}
		})
}

// witness returns a second addressee for a vote. The host repairs the loss of a fact with one addressee
// only for that member, but all need the vote if the author fails while it broadcasts the certificate.
func (s *state) witness(author rule.Peer) rule.Peer {
	n := rule.Peer(s.dag.Epoch.Members.Len())
	next := (s.dag.Epoch.Self + 1) % n
	switch {
	case n < 3:
		return rule.All
	case next == author:
		return (next + 1) % n
	}
	return next
}

// ruleCertificate accepts a certified header (process_certificate). Its author is the first to
// have the votes, and broadcasts them (process_vote).
func ruleCertificate() rule.Rule[*state] {
	return rule.For("Certificate", waiting,
		func(tx *rule.Tx, s *state, v *dag.Vertex) bool {
			return tx.Given("2f+1 votes", s.certified(tx, v)) &&
				tx.Given("has the history", s.dag.HasHistory(tx, v))
		},
		func(tx *rule.Tx, s *state, v *dag.Vertex) {
			s.dag.Accept(tx, *v)
			if v.Author == s.dag.Epoch.Self {
				s.votes.Attach(tx, positionOf(v), v.Digest)
				s.votes.SendTo(tx, rule.All, positionOf(v), v.Digest)
			}
		})
}

func (s *state) certified(tx *rule.Tx, v *dag.Vertex) bool {
	return slices.Contains(s.votes.Quorums(tx, positionOf(v), s.dag.Quorum), v.Digest)
}

func undecided(tx *rule.Tx, s *state) []dag.Slot { return s.dag.Undecided(tx) }

// ruleCommitAnchor is the check of support in Bullshark::process_certificate. Every header two rounds
// after the anchor then has a path to it.
func ruleCommitAnchor() rule.Rule[*state] {
	return rule.For("CommitAnchor", undecided,
		func(tx *rule.Tx, s *state, slot dag.Slot) bool {
			return tx.Given("f+1 links", s.dag.Supported(tx, slot, s.dag.Third))
		},
		func(tx *rule.Tx, s *state, slot dag.Slot) { s.dag.CommitDirectly(tx, slot) })
}

// ruleOrderAnchors is one step of order_leaders: it goes back from a committed anchor.
func ruleOrderAnchors() rule.Rule[*state] {
	return rule.For("OrderAnchors", undecided,
		func(tx *rule.Tx, s *state, slot dag.Slot) bool {
			_, committed := s.dag.Anchor(tx, slot)
			return tx.Given("later anchor committed", committed)
		},
		func(tx *rule.Tx, s *state, slot dag.Slot) { s.dag.DecideByAnchor(tx, slot) })
}
