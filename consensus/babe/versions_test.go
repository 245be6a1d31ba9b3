package babe

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// The stake of the epoch from slot 20 is settled by slot 10.
func TestRandomnessIsUnknownWhenTheStakeIsSettled(t *testing.T) {
	for version, known := range []bool{true, false} {
		n := newNetwork(t, Params{EpochSlots: 10, PrimaryPerMille: primaryMax, FirstVersion: uint32(version)})
		tips := make([]*chain.Header, 21)
		for slot := chain.Slot(1); slot <= 20; slot++ {
			tips[slot] = slices.MaxFunc(n.forge(tips[slot-1], slot), Compare)
		}
		require.Equal(t, known, n.stateAt(tips[9], 10).next == digestOf(tips[20]).current)
		require.Equal(t, digestOf(tips[16]).next, digestOf(tips[20]).current, "the last third of an epoch does not change it")
	}
}

func TestOneUnitOfStakeDoesNotRedrawSecondarySlots(t *testing.T) {
	stake, redrawn := newNetwork(t, Params{}).stake, map[bool]int{}
	for slot := range chain.Slot(100) {
		for _, upgraded := range []bool{false, true} {
			stake.Validators[0].Weight, stake.Validators[1].Weight = 1e6, 1e6
			before := secondaryAuthor(slotSeed(chain.Hash{}, slot), stake, upgraded)
			if stake.Validators[0].Weight++; before != secondaryAuthor(slotSeed(chain.Hash{}, slot), stake, upgraded) {
				redrawn[upgraded]++
			}
		}
	}
	require.Greater(t, redrawn[false], 30)
	require.Zero(t, redrawn[true])
}

func TestExistingChainSwitchesOnlyAtTheUpgradeSlot(t *testing.T) {
	first := newNetwork(t, Params{}).forge(nil, 1)[0]
	unasked, asked := newNetwork(t, Params{FirstVersion: 1}), newNetwork(t, Params{FirstVersion: 1, UpgradeSlot: 3})
	require.NoError(t, asked.check(nil, first))
	second := asked.forge(first, 2)[0]
	require.NoError(t, unasked.check(first, second))
	require.ErrorContains(t, unasked.check(second, asked.forge(second, 3)[0]), "upgrade slot 0")
	require.ErrorContains(t, asked.check(second, unasked.forge(second, 3)[0]), "upgrade slot 3")
	require.Equal(t, "babe", asked.params.Name())
}
