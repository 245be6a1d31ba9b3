package icc

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// On the real curve, a beacon and each share of it have one valid encoding. With a second one, a
// block maker could choose its rank. The input also serves as the key's transcript and package.
func FuzzBeacon(f *testing.F) {
	const height = 2
	n := &notary{protocol: newProtocol(threshold.BLS()), members: 4}
	key := n.sum(n.dealingOf(1), n.dealingOf(2))
	e := n.epoch(0)
	e.Version = 1
	e.LastProof = string(n.packages.Append(nil, catchUpPackage{Path: []block{{Key: key.ID(), Active: true}}, Key: key}))
	share := n.shareOf(key, 1, height)
	beacon := n.scheme.Combine([]int{1, 2}, []string{share, n.shareOf(key, 2, height)})
	weighted := n.encodeKey(sharedKey{committeeOf(e, true), key})
	for _, seed := range []string{"", share, beacon, beacon + "\x00", string(key), string(weighted), e.LastProof} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		require.Equal(t, raw == share, n.checkSignature(e, 1, height, signature(raw)) == nil)
		require.Equal(t, raw == beacon, n.checkSignature(e, threshold.Whole, height, signature(raw)) == nil)
		require.Equal(t, []rule.Peer{0, 1, 2, 3}, slices.Sorted(slices.Values(ranking(e, height, signature(raw)))))

		if x, err := n.decodePackage([]byte(raw)); err == nil {
			require.Equal(t, raw, string(n.packages.Append(nil, x)))
		}
		transcript := threshold.Sharing(raw)
		if n.checkTranscript(e, rule.Fact[uint64, threshold.Sharing]{Slot: height, Value: transcript}) == nil {
			held := (&state{protocol: n.protocol, epoch: e}).deriveKey(transcript)
			require.Greater(t, held.threshold, 1, "one member could compute the beacon")
		}
	})
}
