package chainsel

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

func TestExtendMovesOnceForWhatTheQueueHolds(t *testing.T) {
	for queueMax, moves := range map[int]uint64{20: 1, 8: 3} {
		cfg := config(store.NewMemory())
		cfg.QueueMax = queueMax
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
			blocks := run(genesis, 20, "a")
			selected, err := c.Extend(ctx, blocks)
			require.NoError(t, err)
			require.Equal(t, len(blocks), selected)
			require.Equal(t, tipOf(blocks), query(ctx, c.Tip))
			require.Equal(t, moves, query(ctx, c.Stats).Moves)
		})
	}
}

func TestExtendStopsBeforeABadBlock(t *testing.T) {
	good := run(genesis, 3, "a")
	for name, bad := range map[string]chain.Block{
		"for the ledger": after(tipOf(good), "bad"),
		"by its bytes":   {Header: after(tipOf(good), "good").Header, Body: []byte("evil")},
	} {
		open(t, config(store.NewMemory()), func(ctx context.Context, c *Chain[tallied]) {
			blocks := append(append(good[:3:3], bad), run(bad.Header.Tip(), 2, "b")...)
			for range 2 { // the second time, the chain knows the blocks
				selected, err := c.Extend(ctx, blocks)
				require.NoError(t, err, name)
				require.Equal(t, len(good), selected, name)
				require.Equal(t, tipOf(good), query(ctx, c.Tip), name)
			}
		})
	}
}
