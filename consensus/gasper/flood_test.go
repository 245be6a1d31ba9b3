package gasper

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/stm"
)

// These tests have epochs of one slot, so a full chain has 12 blocks. The allowance is 24 before slot
// 48, 36 before slot 96, 60 before slot 384 and 72 before slot 768.
func shortEpochs() beaconChain { return chainOf(Config{SlotsPerEpoch: 1}, 4) }

// Member 0 has most of the slots and never attests. In each it signs a block that extends no other.
func TestMemoryUnderABlockFlood(t *testing.T) {
	for name, flood := range map[string]func(*rule.Tx, *state, uint64){
		"valid payloads": func(tx *rule.Tx, s *state, slot uint64) {
			tx.Early(rule.Host, host.Build{Token: slot, Height: 1})
		},
		"unknown parents": func(tx *rule.Tx, s *state, slot uint64) {
			s.blocks.Say(tx, slot, block{Slot: slot, Height: 2, Body: chain.Hash{1, byte(slot), byte(slot >> 8)}})
		},
	} {
		p := newProtocol(Config{SlotsPerEpoch: 1}).family()
		correct := p.Table
		p.Table = func(e host.Epoch) rule.Table[*state] {
			table := correct(e)
			if e.Self == 0 {
				table.Rules = []rule.Rule[*state]{rulePropose(), rule.On("flood",
					func(tx *rule.Tx, _ *state, m host.Tick) bool { return tx.Given("own slot", proposer(e, m.Slot) == 0) },
					func(tx *rule.Tx, s *state, m host.Tick) {
						s.draft.Set(tx, position{m.Slot, s.anchor(tx).Root})
						flood(tx, s, m.Slot)
					})}
			}
			return table
		}
		seconds, limit := long.N(90, 760), long.N(36, 72)+2*fullEpochs // with the correct member's own forks
		c := assure.Cluster{Protocol: p, Members: 2, Configure: func(_ int, c *host.Config) {
			c.Members[0].Weight, c.Versions.Ceiling = 4, new(uint32(0)) // every body counts as large; see TestLimitsCountBytes
		}}
		simulate(t, c, func(ctx context.Context, n *assure.Network) error {
			assert.NoError(t, env.Sleep(ctx, time.Duration(seconds)*time.Second))
			held, err := stm.Query(ctx, func(tx *stm.Tx) [2]int {
				r := n.Replica(tx, 1)
				return [2]int{len(r.Current(tx)), r.Status(tx).Stats.Bodies + len(r.Missing(tx))}
			})
			assert.Greater(t, held[0], seconds*2/3, "%s: the flood has arrived", name)
			assert.LessOrEqual(t, held[1], limit, "%s: bodies held or sought", name)
			return err
		})
	}
}

// The allowances must not keep correct members apart, even if they rebuild their trees in another order.
func TestFullRivalChainsUnite(t *testing.T) {
	c := assure.Cluster{Protocol: withSlots(uint64(long.N(1, defaultSlots))), Members: 4}
	simulate(t, c, func(ctx context.Context, n *assure.Network) error {
		link := func(up bool) {
			for pair := range 16 {
				if from, to := pair/4, pair%4; from != to {
					assert.NoError(t, n.SetLink(ctx, from, to, up))
				}
			}
		}
		link(false)
		assert.NoError(t, errors.Join(env.Sleep(ctx, time.Duration(long.N(80, 400))*time.Second), n.Stop(ctx)))
		link(true)
		return errors.Join(n.Start(ctx), n.Reach(ctx, uint64(long.N(1, defaultSlots)*fullEpochs+1)))
	})
}

// slotsOf returns the slots of a proposer from 1 to last.
func (c beaconChain) slotsOf(author rule.Peer, last uint64) (slots []uint64) {
	for slot := range last {
		if proposer(c.setup, slot+1) == author {
			slots = append(slots, slot+1)
		}
	}
	return slots
}

// flood delivers two children of genesis for each slot of member 1, until they exceed its allowance.
func (m *member) flood() {
	for _, slot := range m.slotsOf(1, 400)[:40] {
		m.blocks(m.extend(m.genesis(), slot, 'x'), m.extend(m.genesis(), slot, 'y'))
	}
}

// validated returns how many payloads of a kind the member has asked for.
func (m *member) validated(payloads ...byte) int {
	return len(slices.DeleteFunc(sent[host.Validate](m), func(v host.Validate) bool { return !slices.Contains(payloads, v.Body[0]) }))
}

func TestAllowanceGrowsAsTheOutageDoubles(t *testing.T) {
	playOn(t, shortEpochs(), func(m *member) {
		m.tick(382)
		m.flood()
		m.tick(383)
		assert.Equal(t, 60, m.validated('x', 'y'))
		m.tick(384)
		assert.Equal(t, 72, m.validated('x', 'y'))
	}, "attest")
}

func TestOthersCanBackTheBlocksOfAFlooder(t *testing.T) {
	playOn(t, shortEpochs(), func(m *member) {
		m.tick(300)
		m.flood()
		late := m.slotsOf(1, 280)[40:]
		first := m.extend(m.genesis(), late[0], 'A')
		second, parent := m.extend(first, late[1], 'A'), m.extend(m.genesis(), late[2], 'B')
		m.blocks(first, second, parent)
		m.votes(m.committee(299, second)[1])
		m.tick(301)
		assert.Zero(t, m.validated('A', 'B'), "its own vote does not help")
		m.votes(m.committee(301, second)[2])
		m.blocks(m.extend(parent, slices.Max(m.slotsOf(3, 300)), 'B'))
		m.tick(302)
		assert.Equal(t, 2, m.validated('A'), "a vote backs all ancestors")
		assert.Equal(t, 2, m.validated('B'), "so does a block")
		assert.Equal(t, 60, m.validated('x', 'y'))
	}, "attest")
}

// Otherwise the member could lose the source of its last vote, and never attest again.
func TestRestartRegainsTheChainOfTheLastVote(t *testing.T) {
	playOn(t, shortEpochs(), func(m *member) {
		voted := m.extend(m.genesis(), m.slotsOf(1, 280)[40], 'V')
		m.blocks(voted)
		assert.NotEmpty(t, m.duty(300))
		m.restart()
		m.flood()
		m.blocks(voted)
		m.tick(320)
		assert.Zero(t, m.validated('V'))
		m.tick(321)
		assert.Equal(t, 1, m.validated('V'))
	})
}

func TestFullChainTakesOnlyBlocksThatRecordAMajority(t *testing.T) {
	playOn(t, shortEpochs(), func(m *member) {
		m.tick(300)
		m.flood()
		head := m.genesis()
		for _, slot := range m.slotsOf(2, 200)[:fullEpochs] {
			head = m.extend(head, slot, 'a')
			m.blocks(head)
		}
		recording := func(slot uint64, payload byte, votes int) *entry {
			return m.extend(head, slot, payload, m.committee(slot-1, head)[:votes]...)
		}
		correct, flooder := slices.Max(m.slotsOf(3, 300)), slices.Max(m.slotsOf(1, 300))
		m.blocks(recording(correct, 'E', 0), recording(correct, 'H', 2), recording(flooder, 'M', 3), recording(flooder, 'M', 4))
		m.tick(301)
		assert.Equal(t, fullEpochs, m.validated('a'))
		assert.Zero(t, m.validated('E', 'H'), "whatever the proposer's allowance")
		assert.Equal(t, 1, m.validated('M'), "one on each parent needs no allowance")
	}, "attest")
}

// With over 800 members, a majority's attestations take several blocks.
func TestFullChainTakesBlocksThatAreFullOfAttestations(t *testing.T) {
	c := chainOf(Config{SlotsPerEpoch: 1}, 40)
	genesis := c.genesis()
	votes := c.committee(0, genesis)
	for i := range votes {
		votes[i].Proof = make([]byte, attestationBytesMax/8)
	}
	require.True(t, c.fitsChain(fullEpochs, genesis, c.extend(genesis, 1, 'a', votes...)))
	require.False(t, c.fitsChain(fullEpochs, genesis, c.extend(genesis, 1, 'a', votes[:2]...)))

	own := votes[proposer(c.setup, 1)]
	padded := c.extend(genesis, 1, 'a', own).block
	_, valid := c.transition(genesis, padded, never)
	require.True(t, valid)
	padded.Attestations = string(c.codec.Append(nil, []included{{own.Author, own.Slot, own.Value.Head, own.Proof}}))
	_, valid = c.transition(genesis, padded, never)
	require.False(t, valid, "the proposer's own signature is not verified, and so would be padding")
}
