package abci

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// batchMeter notes the longest batch, and fails after a number of batches.
type batchMeter struct {
	store.Store
	left, longest int
}

var errNoBatchLeft = errors.New("no batch is left")

func (m *batchMeter) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if m.left == 0 {
		return nil, errNoBatchLeft
	}
	m.left--
	m.longest = max(m.longest, b.Len())
	return m.Store.Apply(ctx, b, d)
}

func TestPruningAfterLongStallIsBoundedAndResumes(t *testing.T) {
	var longest []int
	for _, fillers := range []uint64{10_000, 20_000} {
		ctx := t.Context()
		bs := blockstore.Store{store.NewMemory()}
		before := blocks.State{Height: 1, Decision: 1}
		after := blocks.State{Height: 2, Decision: fillers + 2}
		w := bs.Writer()
		w.Put(ctx, blockstore.KeyOf(blockstore.StateKeys, before.Height), blocks.Encode(before))
		for decision := before.Decision + 1; decision <= after.Decision; decision++ {
			w.Put(ctx, blockstore.KeyOf(blockstore.PayloadKeys, decision), nil)
		}
		require.NoError(t, w.Flush(ctx, store.Visible))

		meter := &batchMeter{Store: bs.Store, left: 1}
		if err := (blockstore.Store{meter}).DeleteBlock(ctx, before, after); err != nil {
			require.ErrorIs(t, err, errNoBatchLeft)
			require.Equal(t, 1, countKeys(t, bs, blockstore.StateKeys), "the next attempt starts from this state")
		}
		meter.left = 100
		require.NoError(t, blockstore.Store{meter}.DeleteBlock(ctx, before, after))
		require.Equal(t, 1, countKeys(t, bs, blockstore.PayloadKeys))
		require.Zero(t, countKeys(t, bs, blockstore.StateKeys))
		longest = append(longest, meter.longest)
	}
	require.Equal(t, longest[0], longest[1], "the longest batch")
}
