package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func TestEvidenceWindowIsBounded(t *testing.T) {
	const last = 5 * evidenceSlots
	e := &evidence{seen: map[turn]*chain.Header{}}
	see := func(slot chain.Slot, prev byte) *chain.Header {
		return e.other(chain.NewHeader(chain.Fields{Slot: slot, Prev: chain.Hash{prev}}, nil), turn{slot: slot})
	}
	for slot := range chain.Slot(last + 1) {
		require.Nil(t, see(slot, 1))
		require.LessOrEqual(t, len(e.seen), 2*evidenceSlots)
	}
	require.NotNil(t, see(last-evidenceSlots, 2), "the oldest slot of the window")
	require.Nil(t, see(last-evidenceSlots-1, 2))
}
