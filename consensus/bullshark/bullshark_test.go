package bullshark

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func TestHarness(t *testing.T) { dagtest.Verify(t, Spec()) }

type vote = rule.Fact[position, chain.Hash]

func voteFor(h dag.Signed, by rule.Peer) vote {
	return vote{Author: by, Slot: position{h.Slot, h.Author}, Value: dag.RefOf(h).Digest}
}

func certify(r *dagtest.Replica, h dag.Signed) {
	r.Receive(h)
	for by := range rule.Peer(3) {
		r.Receive(voteFor(h, by))
	}
}

// The first four are the situations of bullshark_tests.rs in MystenLabs/narwhal. The anchors here
// are 2b, 4c, 6d and 8a. The observer has no batch: certificates are enough to order.
func TestScenarios(t *testing.T) {
	for _, c := range []struct{ name, dag, order string }{
		{"commit_one", "abcd; abcd; ab", "1a 1b 1c 1d 2b"},
		{"dead_node", "bcd; bcd; bcd; bcd; bcd; bcd; bcd; bcd; bcd", "1b 1c 1d 2b | 2c 2d 3b 3c 3d 4c | 4b 4d 5b 5c 5d 6d"},
		{"not_enough_support", "abc; abcd; b ac:acd; abcd; ab", "1a 1b 1c 2b | 2a 2c 2d 3a 3b 3c 4c"},
		{"missing_leader", "acd; acd; abcd; abcd; ab", "1a 1c 1d 2a 2c 2d 3a 3b 3c 3d 4c"},
		{"f links commit nothing", "abcd; abcd; b acd:acd; abcd", ""},
		{"an anchor without a path is skipped", "abc; abcd; b acd:acd; abcd:acd; ab", "1a 1b 1c 2a 2c 2d 3a 3c 3d 4c"},
		{
			"the path must be from the next committed anchor", "abc; abcd; b acd:acd; c:acd abd; c abd:abd; abcd; ab",
			"1a 1b 1c 2a 2c 2d 3a 3c 3d 4c | 2b 3b 4a 4b 4d 5a 5b 5c 5d 6d",
		},
	} {
		headers, e := dagtest.Parse(c.dag), dagtest.Epoch(t, 4, 4)
		for range 2 {
			r := dagtest.Start(t, family(), e)
			r.Starved = true
			for _, h := range headers {
				require.NoError(t, dag.CheckHeader(e, h))
				certify(r, h)
			}
			require.Equal(t, c.order, r.Order(), c.name)
			slices.Reverse(headers)
		}
	}
}

// Rounds begin again, and heights go on.
func TestNewEpoch(t *testing.T) {
	e := dagtest.Epoch(t, 4, 4)
	e.Number, e.First = 3, 70
	r := dagtest.Start(t, family(), e)
	for _, h := range dagtest.Parse("abcd; abcd; ab") {
		certify(r, h)
	}
	require.Equal(t, "2b", r.Leaders())
	require.EqualValues(t, 70, r.Decided[0].Height)
}

func TestVotesAndCertificates(t *testing.T) {
	r, headers := dagtest.Start(t, family(), dagtest.Epoch(t, 4, 3)), dagtest.Parse("aAbc; b")
	r.Receive(headers[0])
	r.Receive(headers[1]) // an equivocation
	r.Receive(headers[4]) // its parents are not certified
	r.Starved = true
	r.Receive(headers[2])
	require.Equal(t, []rule.Message{{From: 3, To: 0, Body: voteFor(headers[0], 3)}, {From: 3, To: 1, Body: voteFor(headers[0], 3)}}, r.Sent)

	own, _ := r.Propose()
	r.Sent = nil
	r.Receive(voteFor(own, 0))
	require.Empty(t, r.Sent)
	r.Receive(voteFor(own, 1))
	for _, by := range []rule.Peer{0, 1, 3} {
		require.Contains(t, r.Sent, rule.Message{From: 3, To: rule.All, Body: voteFor(own, by)})
	}
	require.ErrorContains(t, checkVote(dagtest.Epoch(t, 4, 3), vote{Slot: position{1, 4}}), "member 4")
}

func TestRandomDAGsHaveOneOrder(t *testing.T) {
	for seed := range long.Seeds(4, 2000) {
		dagtest.SameOrder(t, family(), seed, false, certify)
	}
}

func TestVotesArePrunedWithAMemberDown(t *testing.T) {
	dagtest.Simulate(t, assure.Cluster{Protocol: family(), Members: 4}, func(ctx context.Context, n *assure.Network) {
		require.NoError(t, n.Stop(ctx, 3))
		require.NoError(t, n.Reach(ctx, 15, 0))
		held, err := stm.Query(ctx, func(tx *stm.Tx) []host.Signed { return n.Replica(tx, 0).Current(tx) })
		require.NoError(t, err)
		require.Less(t, len(held), (int(shape().Depth)+8)*(3+3*3))
		require.False(t, slices.ContainsFunc(held, func(f host.Signed) bool { return f.To != "" }), "any peer can repair any vote")
		require.NoError(t, n.Stop(ctx))
		require.NoError(t, n.Start(ctx, 1, 2, 3))
		require.NoError(t, n.Reach(ctx, 19, 1, 2, 3))
	})
}
