package gasper

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// exAnte plays the scenarios of consensus-specs' test_ex_ante.py. B is withheld until the honest C has
// skipped it, and D extends B. It returns the heads in the slots of C and D.
func exAnte(t *testing.T, forB, forC int, without ...string) (heads string) {
	play(t, func(m *member) {
		a := m.extend(m.genesis(), 1, 'A')
		b, c := m.extend(a, 2, 'B'), m.extend(a, 3, 'C')
		m.tick(1)
		m.blocks(a)
		m.tick(3)
		m.blocks(c, b)
		m.votes(m.others(2, b)[:forB]...)
		heads = m.head()
		m.tick(4)
		m.votes(m.others(3, c)[:forC]...)
		m.blocks(m.extend(b, 4, 'D'))
		heads += m.head()
	}, append(without, "attest")...)
	return heads
}

func TestExAnteReorgs(t *testing.T) {
	require.Equal(t, "CD", exAnte(t, 1, 0), "vanilla")
	require.Equal(t, "BD", exAnte(t, 5, 0), "attestations_is_greater_than_proposer_boost_with_boost")
	require.Equal(t, "CD", exAnte(t, 0, 0), "sandwich_without_attestations")
	require.Equal(t, "CD", exAnte(t, 0, 1), "sandwich_with_honest_attestation")
	require.Equal(t, "CC", exAnte(t, 0, 5), "sandwich_with_boost_not_sufficient")
	require.Equal(t, "CD", exAnte(t, 3, 0), "30% of a committee")
	require.Equal(t, "BD", exAnte(t, 1, 0, "update_proposer_boost_root"), "without the boost, one vote displaces the honest block")
}

// fork delivers two blocks of slot 1. H has the higher root, and so wins a tie against L.
func (m *member) fork() (low, high *entry) {
	low, high = m.extend(m.genesis(), 1, 'L'), m.extend(m.genesis(), 1, 'H')
	for ; bytes.Compare(high.Root[:], low.Root[:]) < 0; high.Root = high.root() {
		high.Body[1]++
	}
	m.blocks(low, high)
	return low, high
}

func TestBoostGoesToTheFirstTimelyBlock(t *testing.T) {
	play(t, func(m *member) {
		m.tick(1)
		low, _ := m.fork()
		assert.Equal(t, "L", m.head(), "the first")
		m.tick(2)
		assert.Equal(t, "H", m.head(), "only in its slot")
		m.passDeadline()
		m.blocks(m.extend(low, 2, 'X'))
		assert.Equal(t, "H", m.head(), "not when late")
	}, "attest")
}

// The balancing attack of arXiv 2203.01315: each half of the network gets other votes first.
func TestEquivocatorsWeighNothing(t *testing.T) {
	halves := func(without ...string) (heads string) {
		for first := range 2 {
			play(t, func(m *member) {
				m.tick(2)
				low, high := m.fork()
				sides := tree{low, high}
				m.votes(m.others(1, sides[first])[:5]...)
				m.votes(m.others(1, sides[1-first])[:5]...)
				m.blocks(m.extend(low, 2, 'X'))
				heads += m.head()
			}, append(without, "attest")...)
		}
		return heads
	}
	require.Equal(t, "XX", halves())
	require.Equal(t, "XH", halves("on_attester_slashing"), "the boost alone does not unite them")
}

func TestSurroundVoteIsDiscountedForGood(t *testing.T) {
	play(t, func(m *member) {
		m.tick(16)
		low, _ := m.fork()
		outer := m.others(12, low)[0]
		m.votes(outer)
		assert.Equal(t, "L", m.head())
		inner := attestation{Source: checkpoint{Epoch: 1}, Target: checkpoint{Epoch: 2}}
		m.votes(vote{Author: outer.Author, Slot: m.committeeSlot(m.setup, 2, outer.Author), Value: inner})
		assert.Equal(t, "H", m.head())
		m.restart()
		m.tick(16)
		m.fork()
		m.votes(outer)
		assert.Equal(t, "H", m.head())
	}, "attest")
}

func TestWhenVotesCount(t *testing.T) {
	play(t, func(m *member) {
		m.tick(3)
		low, high := m.fork()
		x := m.extend(low, 2, 'X')
		inconsistent := m.others(1, low)[1]
		inconsistent.Value.Target.Root = high.Root
		m.votes(inconsistent, m.others(1, x)[0], m.others(3, x)[0])
		m.blocks(x)
		assert.Equal(t, "H", m.head(), "not with another chain's target, before the block, or in their own slot")
		m.tick(4)
		assert.Equal(t, "X", m.head())
		m.tick(keptEpochs * m.slots)
		assert.Equal(t, "X", m.head())
		m.tick((keptEpochs + 1) * m.slots)
		assert.Equal(t, "H", m.head(), "the vote has expired")
	}, "attest")
}

func TestUnrealizedJustificationCountsFromTheNextEpoch(t *testing.T) {
	play(t, func(m *member) {
		blocks := m.attested(11) // the last completes the link to epoch 2
		rival := m.extend(blocks[6], 8, 'R')
		m.tick(11)
		m.passDeadline()
		m.blocks(append(blocks[1:], rival)...)
		m.votes(m.others(8, rival)...)
		assert.Zero(t, blocks[11].State.Current.Source.Epoch)
		assert.Equal(t, "R", m.head())
		m.tick(12)
		assert.Equal(t, "a", m.head(), "without any block of the new epoch")
	}, "attest")
}

func TestRefusedPayloadIsTriedAgainIfOthersFollowIt(t *testing.T) {
	play(t, func(m *member) {
		m.refuses = true
		m.tick(1)
		low, _ := m.fork()
		m.refuses = false
		m.tick(4)
		assert.Empty(t, sent[host.Prefer](m))
		m.blocks(m.extend(low, 2, 'X'))
		m.tick(8)
		assert.Equal(t, "X", m.head())
	}, "attest")
}

func TestThirdBlockOfASlot(t *testing.T) {
	play(t, func(m *member) {
		third := m.extend(m.genesis(), 1, 'T')
		child := m.extend(third, 2, 'C')
		unsigned, unwanted := m.extend(child, 3, 'U'), m.extend(m.genesis(), 1, 'W')
		deliver := func() {
			m.fork()
			m.blocks(third, child)
			m.votes(m.others(2, child)[0], m.others(3, unsigned)[0])
			m.tick(4)
			m.tick(5)
		}
		deliver()
		assert.Equal(t, "H", m.head(), "a pool takes two")
		assert.Contains(t, sent[blockRequest](m), blockRequest{third.Root})
		for _, e := range (tree{unwanted, third, unsigned}) {
			m.receive(e.block)
			m.receive(blockRequest{e.Root})
		}
		assert.Equal(t, "C", m.head())
		assert.Equal(t, []block{third.block}, sent[block](m))
		m.restart()
		deliver()
		assert.Equal(t, "C", m.head())
		m.receive(query(func(tx *rule.Tx, s *state) {
			s.fetched.Set(tx, slices.Repeat([]fetchedBlock{{1, third.block}}, fetchedPerSlot))
			assert.Equal(t, []bool{false, true}, []bool{s.hasRoom(tx, 1, third.block), s.hasRoom(tx, 1, child.block)})
			s.fetched.Set(tx, slices.Repeat([]fetchedBlock{{1, third.block}}, fetchedBytesMax/40/headerBytes))
			assert.Equal(t, []bool{false, true}, []bool{s.hasRoom(tx, 1, child.block), s.hasRoom(tx, 2, third.block)})
			s.setAnchor(tx, child)
			assert.Empty(t, s.fetched.Get(tx))
		}))
	}, "attest")
}
