package leaders

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func setOf(t *testing.T, weights ...consensus.Weight) *consensus.Set {
	var members []consensus.Member
	for i, w := range weights {
		if w > 0 {
			members = append(members, consensus.Member{ID: consensus.ID(rune('a' + i)), Weight: w})
		}
	}
	set, err := consensus.NewSet(members...)
	require.NoError(t, err)
	return set
}

func TestOthersShareSkippedTurnsByWeight(t *testing.T) {
	set, turns := setOf(t, 5<<54, 1<<54, 2<<54, 9<<54, 7<<54), make([]float64, 5)
	for n := range uint64(10_000) {
		turns[Draw(set, chain.Hash{}, n, 3, 0, 3)]++
	}
	require.InDeltaSlice(t, []float64{0, 1000, 2000, 0, 7000}, turns, 150)
	require.Zero(t, turns[0]+turns[3])
	require.Zero(t, Draw(setOf(t, 1), chain.Hash{}, 0, 0))
}

func TestSequenceIsTheRotation(t *testing.T) {
	r := setOf(t, 1, 5, 7).Rotation()
	s := NewSequence(r, 10)
	for height := uint64(10); height < 5*recall; height, r = height+1, r.Next() {
		s.At(height + recall)
		leader, ok := s.At(height)
		require.True(t, ok)
		require.EqualValues(t, r.Leader(), leader)
	}
	_, ok := s.At(10)
	require.False(t, ok)
}

func TestNamesOutlastNumbers(t *testing.T) {
	encoded := NamesOf(setOf(t, 1, 1, 1)).Encode(2, 0, 1)
	require.Equal(t, []rule.Peer{1, 0}, NamesOf(setOf(t, 0, 2, 2)).Decode(encoded+"x"))
}

func TestNoMemberIsDecodedTwice(t *testing.T) {
	set, err := consensus.NewSet(consensus.Member{ID: "ejbjbbgijfdghfdb", Weight: 1}, consensus.Member{ID: "llbpijlaiaolkeik", Weight: 1})
	require.NoError(t, err)
	names := NamesOf(set)
	require.Equal(t, names.Encode(0), names.Encode(1), "their hashes begin alike")
	require.Len(t, names.Decode(names.Encode(0, 1, 0)), 1)
}
