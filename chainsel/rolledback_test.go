package chainsel

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

func snapshotsAtEnd(s store.Store) Config[tallied] {
	cfg := config(s)
	cfg.Encode, cfg.Decode, cfg.SnapshotAtEnd = encodeTallied, decodeTallied, true
	return cfg
}

func TestSnapshotOfARolledBackBlockIsNotServed(t *testing.T) {
	cfg, old := snapshotsAtEnd(store.NewMemory()), run(genesis, 10, "old")
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) { add(t, ctx, c, old...) })
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, run(old[8].Header.Tip(), 8, "fork")...)
		_, err := c.OpenSnapshot(ctx, 2)
		require.ErrorIs(t, err, ErrNotFound)
	})
}

func TestSnapshotsOfRolledBackBlocksDisplaceNoOther(t *testing.T) {
	blocks, state := run(genesis, 13, "old"), tallied{}
	for _, b := range blocks[:10] {
		var err error
		state, err = tally{}.Apply(state, b)
		require.NoError(t, err)
	}
	mem, raw := store.NewMemory(), slices.Concat(slices.Collect(encodeTallied(state))...)
	cfg, fork := snapshotsAtEnd(mem), run(blocks[10].Header.Tip(), 9, "fork")
	require.NoError(t, Begin(t.Context(), cfg, chain.Snapshot{After: blocks[9], Bytes: uint64(len(raw)), State: bytes.NewReader(raw)}))
	for _, added := range [][]chain.Block{blocks[10:12], blocks[12:], fork} {
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) { add(t, ctx, c, added...) })
	}
	require.Equal(t, []int{20, 10}, snapshotsOf(t, mem))
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		second := run(fork[7].Header.Tip(), 2, "second") // needs the state below the snapshot that Open used
		add(t, ctx, c, second...)
		require.Equal(t, second[1].Header.Tip(), query(ctx, c.Tip))
	})
}

func TestPreferCountsTheHeldPartOfAFork(t *testing.T) {
	cfg := votedConfig()
	cfg.K = 100
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		add(t, ctx, c, run(genesis, 40, "main")...)
		var fork []chain.Block
		for at := genesis; len(fork) < 34; at = fork[len(fork)-1].Header.Tip() { // more than a batch of the store
			fork = append(fork, after(at, fmt.Sprint(len(fork), strings.Repeat("x", 1<<20-8))))
		}
		add(t, ctx, c, fork[:17]...)
		require.NoError(t, c.Prefer(ctx, fork[17:]))
		require.Equal(t, fork[33].Header.Tip(), query(ctx, c.Tip))
	})
}
