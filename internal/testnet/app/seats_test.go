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
