package app

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
)

func TestLookAheadPassesTheSettledEpochAndLittleMore(t *testing.T) {
	for _, length := range []chain.Slot{1, 100, 432_000} {
		for _, tip := range []chain.Slot{0, 7 * length, 8*length - 1} {
			e := epochAfterNext(tip, func(slot chain.Slot) ledger.Epoch { return ledger.Epoch{Number: uint64(slot / length)} })
			require.InDelta(t, uint64(tip/length)+3, e.Number, 1, "length %d, tip %d", length, tip)
		}
	}
	require.EqualValues(t, 5, epochAfterNext(9, func(chain.Slot) ledger.Epoch { return ledger.Epoch{Number: 5} }).Number)
}

// The ledger numbers only changes of validators, and walks through the slots to find one that is due.
func TestLookAheadAsksOnlyAboutNearSlots(t *testing.T) {
	const tip = 100
	var walked chain.Slot
	epochAfterNext(tip, func(slot chain.Slot) ledger.Epoch {
		walked += slot - tip
		return ledger.Epoch{Number: 3}
	})
	require.Less(t, walked, chain.Slot(1<<24))
}

func TestLookAheadFindsTheFirstEpochOfANewSet(t *testing.T) {
	for _, changed := range []uint64{8, 9} {
		for _, tip := range []chain.Slot{700, 799} {
			e := epochAfterNext(tip, func(slot chain.Slot) ledger.Epoch {
				e := ledger.Epoch{Number: uint64(slot / 100), Validators: []ledger.Validator{{Weight: 1}}}
				if e.Number >= changed {
					e.Validators[0].Weight = 2
				}
				return e
			})
			require.Equal(t, changed, e.Number, "tip %d", tip)
		}
	}
}
