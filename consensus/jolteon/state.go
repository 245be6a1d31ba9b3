package jolteon

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	*protocol
	epoch         host.Epoch
	election      *election
	switched      bool // the replica proposes blocks of version 1
	quorum, third uint64

	// Durable, as are the replica's own messages in the pools.
	round    *rule.Var[uint64] // r-cur
	high     *rule.Var[block]  // qc-high
	timedOut *rule.Var[uint64] // highest_timeout_round; with the own vote, it stands for r-vote

	committed *rule.Var[block] // the head of finalChain; the host restores it
	draft     *rule.Var[block] // this round's own proposal, still without a body
	candidate *rule.Var[block] // this round's registered proposal
	timer     *rule.Timer      // unarmed while the replica is idle

	// The message database, db. A certificate is a quorum in one slot.
	proposals, votes, orderVotes *rule.Pool[uint64, block]
	timeouts                     *rule.Pool[uint64, uint64]
}

func newState(space *rule.Space, p *protocol, e host.Epoch) *state {
	return &state{
		protocol: p,
		epoch:    e,
		election: p.electionOf(e),
		switched: e.Version > 0,
		quorum:   uint64(consensus.TwoThirds(e.Members.Total())),
		third:    uint64(consensus.OneThird(e.Members.Total())),

		round:    rule.Durable(space, "round", uint64(1)),
		high:     rule.Durable(space, "highest QC", genesis(e)),
		timedOut: rule.Durable(space, "highest timeout", uint64(0)),

		committed: rule.Volatile(space, "committed", genesis(e)),
		draft:     rule.Volatile(space, "draft", block{}),
		candidate: rule.Volatile(space, "candidate", block{}),
		timer:     space.Timer("round timer"),

		proposals:  p.proposal.Pool(space, e),
		votes:      p.vote.Pool(space, e),
		orderVotes: p.orderVote.Pool(space, e),
		timeouts:   p.timeout.Pool(space, e),
	}
}

// certified returns the block of a round that is known to have a QC. There is at most one.
func (s *state) certified(tx *rule.Tx, round uint64) (block, bool) {
	for _, b := range [...]block{s.high.Get(tx), s.committed.Get(tx)} {
		if b.Round == round {
			return b, true
		}
	}
	if found := s.votes.Quorums(tx, round, s.quorum); len(found) > 0 {
		return found[0], true
	}
	return block{}, false
}

// branch returns the uncommitted blocks up to head, oldest first. It returns nil unless certified
// blocks connect head to the committed one.
func (s *state) branch(tx *rule.Tx, head block) []block {
	committed := s.committed.Get(tx).Round
	if head.Round <= committed {
		return nil
	}
	path := chainrules.Ancestry(tx, head, s.parent, func(b block) bool { return b.ParentRound <= committed })
	if path == nil || path[0].ParentRound != committed {
		return nil
	}
	return path
}

func (s *state) parent(tx *rule.Tx, b block) (block, bool) { return s.certified(tx, b.ParentRound) }

// hasTC reports whether round has a timeout certificate (TC) with no QC above highest.
func (s *state) hasTC(tx *rule.Tx, round, highest uint64) bool {
	return s.timeouts.WeightWhere(tx, round, func(qc uint64) bool { return qc <= highest }) >= s.quorum
}

// leader returns the member that may extend the highest QC in the current round.
func (s *state) leader(tx *rule.Tx) rule.Peer {
	return s.election.leader(s.high.Get(tx), s.round.Get(tx), s.switched)
}
