package gasper

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// TestFinalityRules restates consensus-specs' test_finality.py. Each word is an epoch whose blocks include
// the attestations of the current (c) or the previous (p) one. The digits are the epochs that are
// previously justified, justified and finalized after it.
func TestFinalityRules(t *testing.T) {
	for name, script := range map[string]string{
		"no_updates_at_genesis": "c:000 c:000",
		"rule_4":                ":000 :000 c:020 c:232",
		"rule_1":                ":000 :000 p:010 p:120 p:231",
		"rule_2":                ":000 :000 c:020 :220 p:232",
		"rule_3":                ":000 :000 c:020 c:232 :332 p:343 cp:464",
		"a gap finalizes none":  ":000 :000 c:020 :220 c:240 :440 c:460",
	} {
		c := chainOf(Config{}, 8)
		head, votes := c.genesis(), map[int][]vote{}
		for epoch, word := range strings.Fields(script) {
			first := uint64(epoch) * c.slots
			for i := range c.slots {
				votes[epoch] = append(votes[epoch], c.committee(first+i, head)...)
			}
			fill, want, _ := strings.Cut(word, ":")
			var include []vote
			for _, letter := range fill {
				include = append(include, votes[epoch-strings.IndexRune("cp", letter)]...)
			}
			head = c.extend(head, first+c.slots-1, 'a', include...)
			s := c.advance(head, uint64(epoch)+1)
			require.Equal(t, want, fmt.Sprintf("%d%d%d", s.Previous.Source.Epoch, s.Current.Source.Epoch, s.Finalized.Epoch), "%s, epoch %d", name, epoch)
		}
	}
}

func TestEmptyEpochsAreSkipped(t *testing.T) {
	c := chainOf(Config{}, 4)
	for _, e := range c.attested(20) {
		slow := e.State
		for i := range 12 {
			slow = c.endEpoch(slow, checkpoint{Epoch: slow.epoch() + 1, Root: e.Root}, i == 0)
			require.Equal(t, slow, c.advance(e, slow.epoch()))
		}
		require.Equal(t, slow.Finalized, c.advance(e, 1<<60).Finalized)
	}
}

// attend adds an epoch of one slot, in which the first so many members attest.
func (c beaconChain) attend(head *entry, members int) *entry {
	return c.extend(head, head.Slot+1, 'a', c.committee(head.Slot, head)[:members]...)
}

func TestLeak(t *testing.T) {
	c := chainOf(Config{SlotsPerEpoch: 1}, 10)
	head := c.genesis()
	for range 1000 {
		head = c.attend(head, 5)
	}
	require.Zero(t, head.State.Leak, "half is no majority")
	for head.State.Finalized.Epoch == 0 && head.Slot < 2000 {
		head = c.attend(head, 6)
	}
	// Four members must shrink to 3/4, and a balance is exp(-t²/2q) after t epochs.
	require.InDelta(t, math.Sqrt(2*defaultQuotient*math.Log(4.0/3)), head.Slot-1000, 10)
	require.Equal(t, c.stake(0), c.balances(head.State.Leak)[0])
	require.False(t, c.justifies(head.State.Leak, "\x1f"))
	for range recoveryEpochs {
		head = c.attend(head, 10)
	}
	require.Zero(t, head.State.Leak, "all have recovered")

	c = chainOf(Config{SlotsPerEpoch: 1, InactivityPenaltyQuotient: 2}, 3, consensus.WeightMax/2, 1, consensus.WeightMax/2-1)
	for head = c.genesis(); head.Slot < 20; {
		head = c.attend(head, 2)
	}
	require.Positive(t, head.State.Finalized.Epoch, "the largest weights")
	require.False(t, c.justifies(head.State.Leak, "\x01"), "most of the balance, but half of the weight")
}

func TestDuties(t *testing.T) {
	for _, n := range []int{1, 3, 7, 13, 100} {
		c, sizes, slots := chainOf(Config{}, n), make([]int, defaultSlots), map[uint64]bool{}
		for m := range rule.Peer(n) {
			sizes[c.committeeSlot(c.setup, 5, m)-5*c.slots]++
		}
		require.Equal(t, []int{(n + 3) / 4, (n + 2) / 4, (n + 1) / 4, n / 4}, sizes)
		for epoch := range uint64(50) {
			slots[c.committeeSlot(c.setup, epoch, 0)%c.slots] = true
		}
		require.Len(t, slots, min(n, defaultSlots), "committees change")
	}
	c, turns := chainOf(Config{}, 3, 1, 3, 6), make([]int, 3)
	for slot := range uint64(10_000) {
		turns[proposer(c.setup, slot)]++
	}
	require.InDeltaSlice(t, []int{1000, 3000, 6000}, turns, 150)
}

func never(vote) bool { return false }

func TestInvalidBlocks(t *testing.T) {
	c := chainOf(Config{}, 4)
	blocks := c.attested(10)
	parent, good := blocks[9], blocks[10].block
	author := c.committee(9, parent)[0].Author
	with := func(list ...included) func(*block) {
		return func(b *block) { b.Attestations = string(c.codec.Append(nil, list)) }
	}
	for name, change := range map[string]func(*block){
		"valid":             with(included{Author: author, Slot: 9}),
		"another state":     func(b *block) { b.State[0]++ },
		"the parent's slot": func(b *block) { *b = c.extend(parent, 9, 'a').block },
		"malformed":         func(b *block) { b.Attestations += "x" },
		"another type":      func(b *block) { b.Attestations = string(c.codec.Append(nil, proof{})) },
		"a vote twice":      with(included{Author: author, Slot: 9}, included{Author: author, Slot: 9}),
		"another committee": with(included{Author: author, Slot: 8}),
		"an old vote":       with(included{Author: author, Slot: 1}),
		"no member":         with(included{Author: math.MaxUint32, Slot: 9}),
		"too large":         with(included{Author: author, Slot: 9, Signature: make([]byte, attestationBytesMax)}),
		"a vote of its slot": func(b *block) {
			*b = c.extend(parent, 11, 'a', c.committee(10, parent)...).block
			b.Slot = 10
		},
	} {
		b := good
		change(&b)
		_, valid := c.transition(parent, b, never)
		require.Equal(t, name == "valid", valid, name)
	}
}

func TestFullBlockIsValid(t *testing.T) {
	c := chainOf(Config{SlotsPerEpoch: 1}, 500)
	votes := c.committee(0, c.genesis())
	for i := range votes {
		votes[i].Proof = make([]byte, 64)
	}
	full := c.extend(c.genesis(), 1, 'a', votes...)
	_, valid := c.transition(c.genesis(), full.block, never)
	require.True(t, valid)
	require.InDelta(t, attestationBytesMax, len(full.Attestations), 128)
}

func FuzzDecoders(f *testing.F) {
	c := chainOf(Config{}, 4)
	blocks := c.attested(6)
	f.Add([]byte(blocks[6].Attestations))
	f.Add(c.decisions(blocks[1:], position{Slot: 0}, nil)[0].Proof)
	f.Fuzz(func(t *testing.T, raw []byte) {
		b := blocks[6].block
		b.Attestations = string(raw)
		if state, valid := c.transition(blocks[5], b, never); valid {
			require.Equal(t, blocks[6].State, state)
		}
		if p, _, ok := c.decodeProof(raw); ok {
			require.True(t, slices.Equal(raw, c.codec.Append(nil, p)))
		}
	})
}

func TestAdmission(t *testing.T) {
	c := chainOf(Config{}, 4)
	v, leader := c.committee(5, c.genesis())[0], proposer(c.setup, 5)
	require.NoError(t, c.checkAttestation(c.setup, v))
	for _, change := range []func(*vote){func(v *vote) { v.Slot++ }, func(v *vote) { v.Value.Target.Epoch++ }, func(v *vote) { v.Value.Source.Epoch = 2 }} {
		changed := v
		change(&changed)
		require.Error(t, c.checkAttestation(c.setup, changed))
	}
	require.ErrorContains(t, checkBlock(c.setup, rule.Fact[uint64, block]{Author: leader ^ 1, Slot: 5, Value: block{Slot: 5}}), "whose proposer is")
	require.ErrorContains(t, checkBlock(c.setup, rule.Fact[uint64, block]{Author: leader, Slot: 5, Value: block{Slot: 6}}), "a block of slot 6")
	require.ErrorContains(t, c.checkFinality(c.setup, rule.Fact[uint64, root]{Slot: 5}), "a multiple of 4")
}

func TestConfig(t *testing.T) {
	for _, c := range []Config{{SlotsPerEpoch: 65}, {InactivityPenaltyQuotient: 1}, {InactivityPenaltyQuotient: 1<<40 + 1}} {
		_, err := New(c)
		require.ErrorIs(t, err, host.ErrConfig)
	}
	p, err := New(Config{SlotsPerEpoch: 4, InactivityPenaltyQuotient: 1 << 16})
	require.NoError(t, err)
	require.Equal(t, "gasper", p.Name)
}
