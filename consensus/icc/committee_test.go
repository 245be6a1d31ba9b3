package icc

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// judgeCoalitions goes through all subsets of the holders.
func judgeCoalitions(c committee) (live, secret bool) {
	total, _ := c.totals()
	live, secret = true, true
	for subset := range 1 << len(c.Holders) {
		var part committee
		for i, h := range c.Holders {
			if subset>>i&1 == 1 {
				part.Holders = append(part.Holders, h)
			}
		}
		weight, shares := part.totals()
		live, secret = live && (3*weight < total || shares >= c.Threshold), secret && (4*weight >= total || shares < c.Threshold)
	}
	return live, secret
}

func TestThresholdFollowsWeight(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		weights, bits := make([]consensus.Weight, 1+r.IntN(8)), r.IntN(50)
		for i := range weights {
			weights[i] = 1 + consensus.Weight(r.Uint64N(2<<(bits+r.IntN(6))))
		}
		live, secret := judgeCoalitions(committeeOf(ruletest.Epoch(0, weights...), true))
		require.True(t, live && secret, "%v: live %t", weights, live)
	}
	_, secret := judgeCoalitions(committeeOf(ruletest.Epoch(0, 1, 1, 100, 100, 100), false))
	require.False(t, secret, "in version 0 the two smallest know the key")
}

func TestKeyServesUntilStakeHasMoved(t *testing.T) {
	c := committeeOf(ruletest.Epoch(0, 100, 100, 100, 100), true)
	require.True(t, c.serves(ruletest.Epoch(0, 200, 200, 205, 190, 10).Members))
	require.False(t, c.serves(ruletest.Epoch(0, 100, 100, 100, 50).Members))
	require.False(t, c.serves(ruletest.Epoch(0, 100, 100, 100).Members))
}

func TestBeaconRunsWhileEachBlockMovesStake(t *testing.T) {
	s := &subnet{spares: 1, keys: assure.Keys, changes: map[uint64][]consensus.Member{}}
	for height := range uint64(40) {
		members := ruletest.Epoch(0, 1, 1000, 2000, 3000+consensus.Weight(height), 4000).Members.Members()
		s.changes[height] = members[height%2:] // the numbers of the holders change too
	}
	s.run(t, threshold.Insecure(), func(ctx context.Context) error {
		return errors.Join(s.Reach(ctx, 16), s.Stop(ctx), s.Start(ctx, 1, 2, 4, 3), s.Stop(ctx, 2), s.Reach(ctx, 22, 1))
	})
	for height := uint64(15); height <= 22; height++ {
		require.NotEmpty(t, s.packages[height].Path[0].Beacon, "height %d", height)
		require.Equal(t, s.packages[15].Key, s.packages[height].Key)
	}
}

func TestRanksOfVersion1FollowWeight(t *testing.T) {
	e, public, drawn := ruletest.Epoch(0, 1, 2, 7), make([]int, 3), make([]int, 3)
	e.Version, e.Rotation = 1, e.Members.Rotation()
	for ; e.Applied < 30_000; e.Applied, e.Rotation = e.Applied+1, e.Rotation.Next() {
		order := ranking(e, e.Applied+1, "")
		require.Equal(t, []rule.Peer{0, 1, 2}, slices.Sorted(slices.Values(order)))
		public[order[0]]++
		drawn[ranking(e, e.Applied+1, signature(beaconMessage(e, e.Applied)))[0]]++
	}
	require.Equal(t, []int{3000, 6000, 21_000}, public)
	require.InEpsilonSlice(t, public, drawn, 0.07)
}
