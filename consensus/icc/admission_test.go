package icc

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

func (n *notary) holder(e host.Epoch) threshold.Member { return n.member(e, committeeOf(e, false)) }

func (n *notary) dealingOf(member int, open ...uint16) threshold.Sharing {
	return n.holder(n.epoch(member)).Deal(open)
}

func (n *notary) sum(dealings ...threshold.Sharing) threshold.Sharing {
	return n.holder(n.epoch(0)).Sum(dealings)
}

func (n *notary) shareOf(key threshold.Sharing, member int, height uint64) string {
	return n.holder(n.epoch(member)).Signer(key)(beaconMessage(n.epoch(0), height))
}

// keyed returns the package of an active first block.
func (n *notary) keyed() catchUpPackage {
	b, key := n.child(block{}, 0, "first"), n.sum(n.dealingOf(1), n.dealingOf(2))
	b.Key, b.Active = key.ID(), true
	return catchUpPackage{[]block{b}, key}
}

func (n *notary) learn(x catchUpPackage, shares [][]byte) {
	ruletest.Learn[uint64, block](n.Solo, 1, ruletest.Body(1, chain.Hash{}, "first"), n.packages.Append(nil, x), shares...)
}

func (n *notary) requireBlame(t *testing.T, want string) {
	require.Len(t, n.Blamed, 1, want)
	require.ErrorIs(t, n.Blamed[0], host.ErrRefused)
	require.ErrorContains(t, n.Blamed[0], want)
	n.Blamed = nil
}

func TestUnvalidatedPoolIsBoundedAndNotRelayed(t *testing.T) {
	runNotary(t, 4, func(n *notary) {
		x := n.keyed()
		for i := range uint64(300) {
			n.Receive("flood", ruletest.Fact(beaconPool, 3, 2+i%30, signature(fmt.Sprint(i))))
		}
		require.LessOrEqual(t, n.Status().Stats.EarlyBytes, earlyBytes)
		share := ruletest.Fact(beaconPool, 1, uint64(2), signature(n.shareOf(x.Key, 1, 2)))
		n.Receive("peer", share)
		require.Zero(t, n.Status().Stats.Verified)
		require.Empty(t, n.Blamed)
		require.False(t, n.Relays(share))

		n.learn(x, byOthers(n, finalizationPool, uint64(1), x.Path[0]))
		require.True(t, n.Relays(share))
		require.NotEmpty(t, n.Blamed)
		beacon := n.scheme.Combine([]int{2, 3}, []string{n.shareOf(x.Key, 2, 2), n.shareOf(x.Key, 3, 2)})
		require.EqualValues(t, ranking(n.epoch(0), 2, signature(beacon))[0], n.Status().Leader)

		unranked := n.child(x.Path[0], 0, "no beacon")
		unranked.Active = true
		n.propose(unranked)
		require.False(t, n.notarizes(unranked))
	})
}

func TestFalseArtifactsAreViolations(t *testing.T) {
	runNotary(t, 4, func(n *notary) {
		x, b := n.keyed(), n.child(block{}, 1, "x")
		b.Rank = 0
		for want, fact := range map[string][]byte{
			"claims rank 0":               proposalOf(b),
			"a message of height 0":       ruletest.Fact(transcriptPool, 1, uint64(0), x.Key),
			"in an epoch from height 1":   ruletest.Fact(beaconPool, 1, uint64(0), signature("")),
			"has a block of":              ruletest.Fact(notarizationPool, 1, origin{1, 3}, b),
			"with 4 members":              ruletest.Fact(finalizationPool, 1, uint64(1), block{origin: origin{1, 4 * attemptsMax}}),
			"is by member 2":              ruletest.Fact(dealingPool, 1, setupSlot(0), n.dealingOf(2)),
			"0 commitments and 0 shares":  ruletest.Fact(dealingPool, 1, setupSlot(0), threshold.Sharing("junk")),
			"a complaint about member 4":  ruletest.Fact(complaintPool, 1, setupSlot(4), struct{}{}),
			"have weight 1, and need 2":   ruletest.Fact(transcriptPool, 1, uint64(1), n.dealingOf(1)),
			"a sharing are not ascending": ruletest.Fact(transcriptPool, 1, uint64(1), n.sum(n.dealingOf(1), n.dealingOf(1))),
		} {
			n.Receive("peer", fact)
			n.requireBlame(t, want)
		}
		shares := byOthers(n, finalizationPool, uint64(1), x.Path[0])
		for want, forged := range map[string]catchUpPackage{
			"does not begin": {}, "its transcript": {x.Path, n.dealingOf(1)}, "does not extend": {slices.Repeat(x.Path, 2), x.Key},
		} {
			n.learn(forged, shares)
			n.requireBlame(t, want)
		}
		n.learn(x, shares[1:])
		n.requireBlame(t, "the quorum is 3")
		n.learn(x, shares)

		b = n.child(x.Path[0], 0, "y")
		b.Beacon = signature(n.shareOf(x.Key, 1, 2))
		b.Rank = uint32(slices.Index(ranking(n.epoch(0), 2, b.Beacon), b.Maker))
		for _, fact := range [][]byte{proposalOf(b), ruletest.Fact(beaconPool, 2, uint64(2), b.Beacon), ruletest.Fact(beaconPool, 1, uint64(3), b.Beacon)} {
			n.Receive("peer", fact)
			n.requireBlame(t, "does not verify")
		}
	})
}

// An offerer that makes up a dealing with an open share for its victim would know the whole key.
func TestOnlyASumOfSignedDealingsIsSupported(t *testing.T) {
	for _, honest := range []bool{true, false} {
		runNotary(t, 4, func(n *notary) {
			dealer := n.epoch(2)
			if !honest {
				dealer.Keys = assure.Keys(1)
			}
			transcript := n.sum(n.dealingOf(1), n.holder(dealer).Deal([]uint16{0}))
			require.NotNil(t, n.holder(n.epoch(0)).Signer(transcript))
			n.Receive("peer", ruletest.Fact(transcriptPool, 1, uint64(1), transcript),
				ruletest.Fact(dealingPool, 1, setupSlot(0), n.dealingOf(1)), ruletest.Fact(dealingPool, 2, setupSlot(1), n.dealingOf(2, 0)))
			require.Equal(t, honest, n.Relays(ruletest.Fact(transcriptPool, 0, uint64(1), transcript)))
			require.False(t, n.Relays(ruletest.Fact(complaintPool, 0, setupSlot(2), struct{}{})), "the dealer is not at fault")
		})
	}
}

func TestRanksFollowWeight(t *testing.T) {
	e, firsts := ruletest.Epoch(0, 1, 2, 7), make([]float64, 3)
	for i := range 3000 {
		order := ranking(e, 1, signature(fmt.Sprint(i)))
		firsts[order[0]]++
		require.Equal(t, []rule.Peer{0, 1, 2}, slices.Sorted(slices.Values(order)))
	}
	require.InEpsilonSlice(t, []float64{300, 600, 2100}, firsts, 0.15)
}
