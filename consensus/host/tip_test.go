package host

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
)

func unevenRotation(t testing.TB) consensus.Rotation {
	before, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 50}, consensus.Member{ID: "\xff\x00", Weight: 3})
	require.NoError(t, err)
	after, err := consensus.NewSet(append(before.Members(), consensus.Member{ID: "c", Weight: 7})...)
	require.NoError(t, err)
	return before.Rotation().After(5).Change(after)
}

func TestRotateSkipsCycles(t *testing.T) {
	first := unevenRotation(t)
	for turns := range 400 {
		require.Equal(t, first.After(turns), rotate(first, uint64(turns)))
	}
	require.Equal(t, first.After(1000), rotate(first, 1000+60<<50))
}

func FuzzStoredTip(f *testing.F) {
	want := decisions.Tip{
		Cluster: chain.Hash{1}, Height: 9, Value: chain.Hash{2}, State: chain.Hash{3}, Epoch: 1, Start: 7,
		Rotation: unevenRotation(f), Accused: map[consensus.ID]bool{"\xff\x00": true},
	}
	raw := want.Encode()
	got, err := decisions.DecodeTip(raw)
	require.NoError(f, err)
	require.Equal(f, want, got)
	f.Add(raw)
	f.Fuzz(func(t *testing.T, raw []byte) {
		if x, err := decisions.DecodeTip(raw); err == nil {
			require.Less(t, x.Rotation.Next().Leader(), x.Members().Len())
		}
	})
}
