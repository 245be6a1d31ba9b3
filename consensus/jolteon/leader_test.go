package jolteon

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

func (p *protocol) child(e host.Epoch, parent block, round uint64, body chain.Hash) block {
	return p.electionOf(e).child(parent, round, body, e.Version > 0)
}

func TestReputationOutlastsTheEpoch(t *testing.T) {
	p, e := newProtocol(OrderVotes, byWeight), epochOf(t, 1, 1, 1, 1, 1)
	e.Version = 1
	last := p.child(e, genesis(e), 2, bodyOf(2)) // member 1 has failed
	var err error
	e.Members, err = consensus.NewSet(e.Members.Members()[1:]...)
	require.NoError(t, err)
	e.Rotation = e.Members.Rotation()
	for e.First = 2; e.First <= 41; e.First++ {
		e.Number, e.Applied, e.Handover = e.Number+1, e.First-1, p.proofs.Decision([]block{last}).Proof
		require.Equal(t, e.First == 41, p.electionOf(e).leader(genesis(e), 1, true) == 0, "its turn at height %d", e.First)
		require.True(t, p.electionOf(e).child(genesis(e), 1, bodyOf(1), false).Excluded.lasting(), "no leader can go back")
		last = p.child(e, genesis(e), 1, bodyOf(1))
	}
	e.Version, e.First = 0, last.Height
	require.ErrorContains(t, checkBlock(e, rule.Fact[uint64, block]{Slot: 1, Value: last}), "version 1")
}

// In 140 rounds, two crashed members of seven have 40 turns, and there are two periods.
func TestCrashedLeaderFailsOncePerPeriod(t *testing.T) {
	eachVariant(t, func(t *testing.T, v Variant) {
		runReplay(t, newProtocol(v, byWeight), 7, func(r *replay) {
			want := 4
			if v == LeaderVotes {
				want = 8 // the round before fails too
			}
			require.Equal(t, want, r.run(140, 0, 1, 3, 4, 6))
		})
	})
}

func TestTurnsFollowWeight(t *testing.T) {
	e, turns := epochOf(t, 1, 2, 7), make([]float64, 3)
	for round := range uint64(10_000) {
		turns[byWeight(e, round)]++
	}
	require.InEpsilonSlice(t, []float64{1000, 2000, 7000}, turns, 0.1)
}

func TestEveryChildIsAdmittedFromItsLeaderOnly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, n := range []int{1, 2, 4, 7, 200} {
		weights := make([]consensus.Weight, n)
		for i := range weights {
			weights[i] = 1 + consensus.Weight(random.IntN(5))
		}
		e, p := epochOf(t, weights...), newProtocol(OrderVotes, byWeight)
		for parent := genesis(e); parent.Height < 500; {
			round := parent.Round + 1 + random.Uint64N(2)*random.Uint64N(10)
			b := p.child(e, parent, round, bodyOf(round))
			f := rule.Fact[uint64, block]{Author: p.electionOf(e).leader(parent, round, false), Slot: round, Value: b}
			require.NoError(t, p.schedule.checkProposal(e, f))
			var excluded consensus.Weight
			for _, member := range b.Excluded {
				require.NotEqualValues(t, f.Author, member)
				excluded += weights[member]
			}
			require.Less(t, 3*excluded, e.Members.Total())
			f.Author++
			require.ErrorContains(t, p.schedule.checkProposal(e, f), "whose leader is")
			parent = b
		}
	}
}

func TestMovingStakeAmongKeysWinsNoTurns(t *testing.T) {
	p := newProtocol(OrderVotes, byWeight)
	share := func(last exclusions) float64 {
		return ruletest.HopperShare(func(e host.Epoch) rule.Peer {
			e.Handover = p.proofs.Decision([]block{{Excluded: last}}).Proof
			return p.electionOf(e).leader(genesis(e), 1, false)
		})
	}
	require.Greater(t, share(""), 0.9)
	require.Less(t, share(lastingTag), 0.06)
}
