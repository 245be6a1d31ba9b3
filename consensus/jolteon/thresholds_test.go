package jolteon

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func TestEachQuorumIsOverTwoThirdsOfTheWeight(t *testing.T) {
	const votePool, orderVotePool = 1, 2
	p := newProtocol(OrderVotes, byWeight)
	f := p.family()
	first := block{Round: 1, Height: 1, Parent: block{}.ID(), Body: ruletest.FirstBody()}
	second := block{Round: 2, Height: 2, ParentRound: 1, Parent: first.ID()}
	proofOf := func(path ...block) []byte { return p.proofs.Decision(path, host.Citation{}).Proof }
	votes := func(pool string, authors []rule.Peer) []any { return ruletest.Votes(pool, authors, first.Round, first) }

	require.NoError(t, ruletest.Probes{
		"Lock": func(s ruletest.Split) bool {
			locked := func(tx *rule.Tx, s *state) bool { return s.high.Get(tx) == first }
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, locked, votes("vote", s.Voters))
		},
		"ancestor's QC": func(s ruletest.Split) bool {
			connected := func(tx *rule.Tx, s *state) bool { return s.branch(tx, second) != nil }
			return ruletest.Holds(f, s.Epoch(ruletest.Observer), connected, votes("vote", s.Voters))
		},
		"TC": func(s ruletest.Split) bool {
			advanced := func(tx *rule.Tx, s *state) bool { return s.round.Get(tx) == 2 }
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, advanced, ruletest.Votes("timeout", s.Voters, first.Round, uint64(0)))
		},
		"CommitOrdered": func(s ruletest.Split) bool {
			committed := func(tx *rule.Tx, s *state) bool { return s.committed.Get(tx) == first }
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, committed, votes("vote", s.All()), votes("order vote", s.Voters))
		},
		"certificate of order votes": func(s ruletest.Split) bool {
			return ruletest.Certifies(f, s, proofOf(first), orderVotePool, first.Round, first)
		},
		"certificate of a two-chain": func(s ruletest.Split) bool {
			return ruletest.Certifies(f, s, proofOf(first, second), votePool, second.Round, second)
		},
		"status": func(s ruletest.Split) bool { return s.Meets(f) },
	}.NeedTwoThirds())
}
