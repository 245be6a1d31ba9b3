package blockfetch

import (
	"bytes"
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

type emptyLedger struct{}

func (emptyLedger) Apply(int, chain.Block) (int, error) { return 0, nil }

// weighted returns a chain whose proofs hold its weight after each block.
func weighted(t *testing.T, weights ...byte) *chain.Fragment {
	var f chain.Fragment
	for _, weight := range weights {
		tip := f.Tip()
		fields := chain.Fields{Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash}
		longer, err := f.Append(chain.NewHeader(fields, []byte{weight}))
		require.NoError(t, err)
		f = longer
	}
	return &f
}

func TestBetterChainOfAChainFollowsItsCompareHeaders(t *testing.T) {
	heavy := weighted(t, 100)
	light := weighted(t, 1, 2, 3)
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		c, err := chainsel.Open(ctx, s, chainsel.Config[int]{
			K: 8, Ledger: emptyLedger{}, Store: store.NewMemory(),
			CompareHeaders: func(a, b *chain.Header) int { return bytes.Compare(a.Proof(), b.Proof()) },
		})
		require.NoError(t, err)
		d := decision{c: &Client{cfg: Config{BetterChain: c.BetterChain}}}
		require.True(t, d.better(heavy, light))
		require.False(t, d.better(light, heavy))
		return nil
	}))
}
