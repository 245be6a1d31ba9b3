package snowman

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/leaders"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/long"
)

func TestDrawsFollowTheStake(t *testing.T) {
	for _, unit := range []uint64{1, uint64(consensus.WeightMax) / 10} {
		s, polled, leading := stakes{unit, 3 * unit, 10 * unit}, make([]int, 3), make([]int, 3)
		for i, member := range s.sample(10_000, rand.New(rand.NewPCG(1, 1)).IntN) {
			polled[member]++
			leading[s.proposers(chain.Hash{}, uint64(i))[0]]++
		}
		require.InDeltaSlice(t, []int{1000, 2000, 7000}, polled, 150)
		require.InDeltaSlice(t, []int{1000, 2000, 7000}, leading, 150)
	}
}

func TestParameters(t *testing.T) {
	for want, p := range map[string]Parameters{
		"K is 0, want 1 to 1000":               {},
		"AlphaPreference is 10, want 11 to 20": withThresholds(20, 10, 15, 1),
		"AlphaConfidence is 11, want 12 to 20": withThresholds(20, 12, 11, 1),
		"Beta is 0":                            withThresholds(20, 11, 15, 0),
		"ConcurrentPolls is 2, want 1 to 1":    {1, 1, 1, 1, 2, 1, 1},
		"Pipeline is 17, want 1 to 16":         {1, 1, 1, 1, 1, 17, 1},
		"BytesPerSecond is -1":                 {1, 1, 1, 1, 1, 1, -1},
	} {
		_, protocolErr := p.Protocol()
		_, treeErr := NewTree(p, chain.Hash{})
		_, riskErr := p.Risk(4, 1, 1)
		for _, err := range []error{protocolErr, treeErr, riskErr} {
			require.ErrorIs(t, err, host.ErrConfig)
			require.ErrorContains(t, err, want)
		}
	}
	_, err := Defaults().Risk(4, 4, 1)
	require.ErrorIs(t, err, host.ErrConfig)
	for total, want := range map[consensus.Weight]consensus.Weight{1: 1, 4: 4, 6: 6, 7: 6, 13: 12, 14: 12, 100: 86} {
		require.Equal(t, want, Protocol().Traits.Quorum(total), "of %d", total)
	}
	require.InEpsilon(t, 21700.0/(1<<20), atLeast(15, 20, 0.5), 1e-9)
}

// The known limit of arXiv 2404.14250: below a fifth, Byzantine members cause delays but no conflicts.
// Without the higher threshold for confidence they cause conflicts.
func TestLargerAdversariesDelayDecisions(t *testing.T) {
	const members = 100
	strict, limit := withThresholds(80, 41, 72, 12), long.N(100, 1000)
	var medians []int
	for _, faulty := range []int{0, 4, 10, 18} {
		var delays []int
		for seed := range long.Seeds(1, 21) {
			polls, conflict := contest{strict, members, faulty}.run(seed, limit)
			require.False(t, conflict)
			delays = append(delays, polls)
		}
		slices.Sort(delays)
		medians = append(medians, delays[len(delays)/2])
		t.Logf("%d of %d Byzantine: %d polls in the median, of at most %d", faulty, members, delays[len(delays)/2], limit)
	}
	require.Less(t, medians[1], 3*strict.Beta)
	require.Equal(t, limit, medians[3])

	for alphaConfidence, want := range map[int]bool{41: true, 72: false} {
		_, conflict := contest{withThresholds(80, 41, alphaConfidence, 4), members, 18}.run(0, contestPolls)
		require.Equal(t, want, conflict)
	}
}

func TestMovingStakeAmongKeysWinsNoTurns(t *testing.T) {
	share := func(version uint32) float64 {
		return ruletest.HopperShare(func(e host.Epoch) rule.Peer {
			e.Version = version
			s := state{epoch: e, stakes: stakesOf(e.Members), turns: leaders.NewSequence(e.Rotation, e.First)}
			return s.proposers(e.First)[0]
		})
	}
	require.Greater(t, share(0), 0.9)
	require.Less(t, share(1), 0.06)
}
