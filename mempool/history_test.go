package mempool

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func TestHistoryIsAQueue(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var h history
	var want []past
	for round := range 200 {
		for i := range r.IntN(3 * historyChunk) {
			p := past{at: chain.Tip{Point: chain.Point{Slot: chain.Slot(i)}, BlockNo: chain.BlockNo(round)}}
			h.push(p)
			want = append(want, p)
		}
		for n := min(len(want), r.IntN(4*historyChunk)); n > 0; {
			old := h.pop(n)
			require.LessOrEqual(t, len(old), historyChunk)
			require.NotEmpty(t, old)
			require.True(t, slices.Equal(want[:len(old)], old))
			want, n = want[len(old):], n-len(old)
		}
		require.Equal(t, len(want), h.len())
		require.True(t, slices.Equal(want, slices.Collect(h.all)))
		require.LessOrEqual(t, len(h.chunks), len(want)/historyChunk+2)
	}
}
