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

func TestFetchedDigestsNeedAThirdOfTheWeight(t *testing.T) {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1}, consensus.Member{ID: "b", Weight: 1},
		consensus.Member{ID: "c", Weight: 1}, consensus.Member{ID: "d", Weight: 1})
	require.NoError(t, err)
	d, _ := servingDriver(t)
	d.traits = Traits{Byzantine: true, Speculates: true}
	x := d.gossip.digests
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		d.gossip.members.Set(tx, members)
		x.own.Set(tx, recentDigests{2, []chain.Hash{{3}}})
		x.wanted.Set(tx, true)
		return nil
	}))
	list := func(signer consensus.ID, kind listKind, digests ...byte) []byte { // up to height 2
		o := snapshotOffer{Signer: signer}
		for i, digest := range digests {
			o.Names = append(o.Names, snapshot.Name{Index: uint64(3 - len(digests) + i), ID: snapshot.Digest{digest}})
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
		"the same signer":      {list("c", digestList, 1, 2, 3), []chain.Hash{{3}}},
		"no member":            {list("z", digestList, 1, 2, 3), []chain.Hash{{3}}},
		"a list of snapshots":  {list("b", snapshotList, 1, 2, 3), []chain.Hash{{3}}},
		"no answer":            {nil, []chain.Hash{{3}}},
		"more than a list has": {list("b", digestList, 0, 0, 0, 0, 0, 0, 0, 1, 2, 3), []chain.Hash{{3}}},
	} {
		answers := map[consensus.ID][]byte{"c": list("c", digestList, 1, 2, 3), "b": c.second}
		ask := func(_ context.Context, from consensus.ID, _ []byte) ([]byte, error) { return answers[from], nil }
		require.NoError(t, d.fetchDigests(t.Context(), ask))
		require.Equal(t, recentDigests{2, c.want}, x.fetched.Load(t.Context()), name)
	}
}

// A body that no correct builder makes is refused at once, and causes no request.
func TestOnlyPossibleDigestsAreAwaited(t *testing.T) {
	for _, c := range []struct {
		tip  uint64
		lag  uint8
		want bool
	}{{20, 0, false}, {20, 1, false}, {20, 2, true}, {20, stateLagMax, true}, {20, stateLagMax + 1, false}, {2, 3, true}, {2, 4, false}} {
		h, b := &runner{tip: tip{height: c.tip}, states: []chain.Hash{{1}}}, new(body)
		b.Height, b.StateLag = c.tip+1, c.lag
		require.Equal(t, c.want, h.lacksDigest(b), "%+v", c)
	}
}
