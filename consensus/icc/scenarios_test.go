package icc

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// The numbers of the pools.
const (
	proposalPool = iota
	notarizationPool
	finalizationPool
	beaconPool
	transcriptPool
	dealingPool
	complaintPool
)

// notary is member 0. The test speaks for the others.
type notary struct {
	*ruletest.Solo
	*protocol
	members int
	bodies  map[chain.Hash][]byte
}

func runNotary(t *testing.T, members int, script func(*notary), bugs ...rule.Rule[*state]) {
	n := &notary{protocol: newProtocol(threshold.Insecure()), members: members, bodies: map[chain.Hash][]byte{}}
	family, c := n.family(), ruletest.Config(n.epoch(0))
	for _, bug := range bugs {
		family = ruletest.Replace(family, bug)
	}
	c.Limits.EarlyBytes = earlyBytes
	require.NoError(t, ruletest.RunSolo(family, c, func(s *ruletest.Solo) { n.Solo = s; script(n) }))
}

const earlyBytes = 4 << 10

func (n *notary) epoch(member int) host.Epoch {
	return ruletest.Epoch(member, slices.Repeat([]consensus.Weight{1}, n.members)...)
}

func (n *notary) child(parent block, rank uint32, payload string) block {
	height := parent.Height + 1
	body := ruletest.Body(height, parent.Body, payload)
	n.bodies[chain.HashOf(body)] = body
	return block{origin: origin{height, ranking(n.epoch(0), height, "")[rank]}, Rank: rank, Parent: parent.ID(), Body: chain.HashOf(body), Key: parent.Key}
}

func proposalOf(b block) []byte { return ruletest.Fact(proposalPool, int(b.Maker), b.Height, b) }

func (n *notary) propose(blocks ...block) {
	for _, b := range blocks {
		n.Receive("peer", proposalOf(b))
		n.Serve(n.bodies[b.Body])
	}
}

func byOthers[S, V comparable](n *notary, pool int, slot S, v V) (facts [][]byte) {
	for member := 1; member < n.members; member++ {
		facts = append(facts, ruletest.Fact(pool, member, slot, v))
	}
	return facts
}

func (n *notary) notarize(b block) { n.Receive("peer", byOthers(n, notarizationPool, b.origin, b)...) }
func (n *notary) finalize(b block) { n.Receive("peer", byOthers(n, finalizationPool, b.Height, b)...) }

func (n *notary) notarizes(b block) bool {
	return n.Relays(ruletest.Fact(notarizationPool, 0, b.origin, b))
}
func (n *notary) finalizes(b block) bool {
	return n.Relays(ruletest.Fact(finalizationPool, 0, b.Height, b))
}

// The cases of test_notary_behavior in dfinity/ic, rs/consensus/src/consensus/notary.rs, except that
// rank 0 has no delay here. The last follows the versions with disqualification.
func TestNotaryBehavior(t *testing.T) {
	runNotary(t, 25, func(n *notary) {
		first := n.child(block{}, 0, "first")
		n.propose(first)
		require.True(t, n.notarizes(first))
		signed := n.Status().Stats.Signed
		n.propose(first)
		require.Equal(t, signed, n.Status().Stats.Signed, "no second share")
		n.notarize(first)

		twenty, ten, five := n.child(first, 20, "20"), n.child(first, 10, "10"), n.child(first, 5, "5")
		n.propose(twenty, ten)
		n.Wait(9 * time.Second)
		require.False(t, n.notarizes(ten), "its delay has not passed")
		n.Wait(20 * time.Second)
		require.True(t, n.notarizes(ten))
		require.False(t, n.notarizes(twenty), "only the lowest rank")
		n.propose(five)
		require.True(t, n.notarizes(five), "a lower rank after a higher one")

		one, twin := n.child(first, 1, "1"), n.child(first, 1, "twin")
		n.propose(one, twin)
		require.True(t, n.notarizes(one))
		require.False(t, n.notarizes(twin))
	})
}

// The cases of test_finalizer_behavior in finalizer.rs, and the conditions in its comments.
func TestFinalizerBehavior(t *testing.T) {
	runNotary(t, 7, func(n *notary) {
		first := n.child(block{}, 0, "first")
		n.propose(first)
		require.False(t, n.finalizes(first), "not notarized")
		n.notarize(first)
		require.True(t, n.finalizes(first))
		before := n.Status()
		require.Zero(t, before.Height, "a share is no finalization")
		n.finalize(first)
		n.finalize(first)
		require.EqualValues(t, 1, n.Status().Stats.Decided, "delivered once")
		require.Equal(t, before.Stats.Signed, n.Status().Stats.Signed, "no second share")

		rival, second := n.child(first, 0, "rival"), n.child(first, 1, "second")
		n.propose(rival, second)
		n.notarize(second)
		require.False(t, n.finalizes(second), "it has notarized another block")
		third := n.child(second, 0, "third")
		n.propose(third)
		n.notarize(third)
		n.finalize(third)
		require.EqualValues(t, 3, n.Status().Height, "ancestors become final")
	})
}

// As in test_ignore_disqualified_ranks, each disqualification makes way for the next rank.
func TestDisqualification(t *testing.T) {
	bug := rule.For("Notary",
		func(tx *rule.Tx, s *state) []candidate { all := s.candidates.Get(tx); return all[:min(1, len(all))] },
		func(tx *rule.Tx, s *state, c candidate) bool {
			return tx.Given("valid", c.Valid) && tx.Given("may sign", chainrules.MaySign(tx, s.epoch, s.notarizations, c.Block.origin))
		},
		func(tx *rule.Tx, s *state, c candidate) { s.notarizations.Say(tx, c.Block.origin, c.Block) })
	for guarded, r := range map[bool]rule.Rule[*state]{true: ruleNotary(), false: bug} {
		runNotary(t, 13, func(n *notary) {
			of := func(rank uint32) block { return n.child(block{}, rank, "x") }
			n.propose(of(0), of(1), of(2), of(3), of(4), n.child(block{}, 3, "twin"))
			n.Wait(5 * time.Second)
			for rank, successor := range []uint32{1, 2, 4} {
				require.False(t, n.notarizes(of(successor)))
				n.propose(n.child(block{}, uint32(rank), "twin"))
				require.Equal(t, guarded, n.notarizes(of(successor)))
			}
			require.False(t, n.notarizes(of(3)))
		}, r)
	}
}

// Others may notarize a block before they learn of its maker's equivocation. A replica that then
// refuses it is stuck. Here the notarized block is a third one, whose proposal is not even admitted.
func TestNotarizedBlockOfADisqualifiedMaker(t *testing.T) {
	bug := rule.For("Notarized",
		func(tx *rule.Tx, s *state) []block { return s.notarized(tx, s.height(tx)) },
		func(tx *rule.Tx, s *state, b block) bool {
			return tx.Given("not disqualified", !s.disqualified(tx, b.origin))
		},
		func(tx *rule.Tx, s *state, b block) { s.enter(tx, b) })
	for guarded, r := range map[bool]rule.Rule[*state]{true: ruleNotarized(), false: bug} {
		runNotary(t, 4, func(n *notary) {
			third := n.child(block{}, 0, "z")
			n.propose(n.child(block{}, 0, "x"), n.child(block{}, 0, "y"), third)
			n.notarize(third)
			next := n.child(third, 0, "next")
			n.propose(next)
			n.Offer(n.bodies[third.Body])
			require.Equal(t, guarded, n.notarizes(next))
		}, r)
	}
}

func TestUnvalidatedBlocksOutrankNothing(t *testing.T) {
	runNotary(t, 10, func(n *notary) {
		var blocks []block
		for rank, payload := range []string{"invalid", "withheld", "orphan", "unsupported key", "active", "good"} {
			blocks = append(blocks, n.child(block{}, uint32(rank), payload))
		}
		delete(n.bodies, blocks[1].Body)
		blocks[2].Parent, blocks[3].Key, blocks[4].Active = chain.Hash{}, chain.Hash{1}, true
		n.propose(blocks...)
		n.Wait(time.Minute)
		for _, b := range blocks {
			require.Equal(t, b.Rank == 5, n.notarizes(b), b.Rank)
		}
	})
}

func TestBodyIsFetchedOnlyInItsMakersTurn(t *testing.T) {
	runNotary(t, 4, func(n *notary) {
		second := n.child(block{}, 1, "second")
		ahead := n.child(n.child(block{}, 0, "unknown"), 0, "ahead")
		for _, b := range []block{second, ahead} {
			n.Receive("peer", proposalOf(b))
			require.True(t, n.Relays(proposalOf(b)))
			require.False(t, n.Offer(n.bodies[b.Body]))
		}
		n.Wait(time.Second)
		require.True(t, n.Offer(n.bodies[second.Body]))
		require.False(t, n.Offer(n.bodies[ahead.Body]))
	})
}

// A transport may send each body once, with its proposal.
func TestBodyThatCameWithItsProposalWaitsForItsTurn(t *testing.T) {
	runNotary(t, 4, func(n *notary) {
		second := n.child(block{}, 1, "second")
		n.Push(proposalOf(second), n.bodies[second.Body])
		require.False(t, n.notarizes(second))
		n.Wait(time.Second)
		require.True(t, n.notarizes(second))
	})
}

// The replica has accepted the best block, and two others have not. More blocks help only with a quorum.
func TestBestBlockExpiresOnlyIfTheNotariesAreSplit(t *testing.T) {
	runNotary(t, 4, func(n *notary) {
		best, second := n.child(block{}, 0, "best"), n.child(block{}, 1, "second")
		n.propose(best, second)
		n.Receive("peer", ruletest.Fact(notarizationPool, 2, second.origin, second))
		n.Wait(time.Minute)
		require.True(t, n.notarizes(best))
		require.False(t, n.notarizes(second))
		n.Receive("peer", ruletest.Fact(notarizationPool, 3, second.origin, second))
		require.True(t, n.notarizes(second))
		require.False(t, n.finalizes(second))
	})
}

func TestIdleOnlyOnAFinalTip(t *testing.T) {
	runNotary(t, 4, func(n *notary) {
		n.Wait(time.Minute)
		require.True(t, n.Status().Idle)
		n.notarize(n.child(block{}, 0, "x"))
		n.Wait(time.Second)
		require.False(t, n.Status().Idle)
	})
}
