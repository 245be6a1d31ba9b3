package host

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/stm"
)

func TestDigestsBelowASnapshotNeedAThirdOfTheWeight(t *testing.T) {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1}, consensus.Member{ID: "b", Weight: 1},
		consensus.Member{ID: "c", Weight: 1}, consensus.Member{ID: "d", Weight: 1})
	require.NoError(t, err)
	d, _ := servingDriver(t)
	d.traits = Traits{Byzantine: true, Speculates: true}
	d.config.SnapshotTrust = func(*stm.Tx) *consensus.Set { return members }
	list := func(signer consensus.ID, kind listKind, digests ...byte) []byte { // up to height 20
		o := snapshotOffer{Signer: signer}
		for i, x := range digests {
			o.Names = append(o.Names, snapshot.Name{Index: uint64(21 - len(digests) + i), ID: snapshot.Digest{x}})
		}
		o.Signature = hashSignature(signer, d.offerContent(kind, o.Names))
		return canon.NewCodec(snapshotOffer{}).Append(nil, o)
	}
	for name, c := range map[string]struct {
		second []byte
		want   []chain.Hash
	}{
		"both agree":           {list("b", digestList, 1, 2, 3), []chain.Hash{{1}, {2}, {3}}},
		"one knows less":       {list("b", digestList, 2, 3), []chain.Hash{{2}, {3}}},
		"they differ":          {list("b", digestList, 1, 9, 3), []chain.Hash{{3}}},
		"the same signer":      {list("a", digestList, 1, 2, 3), []chain.Hash{{3}}},
		"no member":            {list("z", digestList, 1, 2, 3), []chain.Hash{{3}}},
		"a list of snapshots":  {list("b", snapshotList, 1, 2, 3), []chain.Hash{{3}}},
		"no answer":            {nil, []chain.Hash{{3}}},
		"more than a list has": {list("b", digestList, 0, 0, 0, 0, 0, 0, 0, 1, 2, 3), []chain.Hash{{3}}},
	} {
		answers := map[consensus.ID][]byte{"a": list("a", digestList, 1, 2, 3), "b": c.second}
		ask := func(_ context.Context, from consensus.ID, _ []byte) ([]byte, error) { return answers[from], nil }
		got := d.gossip.streams.Load(t.Context()).fetchDigests(t.Context(), ask, []consensus.ID{"a", "b"}, tip{height: 20, state: chain.Hash{3}})
		require.Equal(t, recentDigests{20, c.want}, got, name)
	}
}
