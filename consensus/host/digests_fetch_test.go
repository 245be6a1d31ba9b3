package host

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/stm"
)

func TestFetchedDigestsNeedAThirdOfTheWeight(t *testing.T) {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1}, consensus.Member{ID: "b", Weight: 1},
		consensus.Member{ID: "c", Weight: 1}, consensus.Member{ID: "d", Weight: 1})
	require.NoError(t, err)
	d, _ := servingDriver(t)
	const digestList, snapshotList = "state digests", "snapshots"
	x := d.digests
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		d.gossip.members.Set(tx, members)
		x.own.Set(tx, decisions.Digests{Height: 2, List: []chain.Hash{{3}}})
		x.wanted.Set(tx, true)
		return nil
	}))
	list := func(signer consensus.ID, subject string, digests ...byte) []byte { // up to height 2
		var names []snapshot.Name
		for i, digest := range digests {
			names = append(names, snapshot.Name{Index: uint64(3 - len(digests) + i), ID: snapshot.Digest{digest}})
		}
		return signedOffer(t, d.family, signer, subject, names)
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
		require.NoError(t, x.fetch(t.Context(), ask))
		require.Equal(t, decisions.Digests{Height: 2, List: c.want}, x.fetched.Load(t.Context()), name)
	}
}
