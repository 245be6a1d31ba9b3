package chainsel

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// Whoever can make headers can make such blocks without end, so they get none of the room for forks.
func TestDefaultsBoundRivalsAndOrphans(t *testing.T) {
	const offered, kept = 30, 24
	body := strings.Repeat(".", 1_040_000) // 24 of them fill the memory
	for name, parent := range map[string]chain.Tip{"rivals": genesis, "orphans": after(genesis, "unknown").Header.Tip()} {
		cfg := config(store.NewMemory())
		cfg.K = 100
		open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
			add(t, ctx, c, run(genesis, 3, "ours")...)
			for i := range chain.Slot(offered) {
				add(t, ctx, c, afterBy(parent, 1+i, body))
			}
			require.EqualValues(t, offered-kept, query(ctx, c.Stats).Evicted, name)
			require.Zero(t, stagedIn(t, cfg), name)
		})
	}
}

func TestDefaultsLetALargeForkWin(t *testing.T) {
	cfg, fork := config(store.NewMemory()), run(genesis, 28, strings.Repeat(".", 1_040_000))
	cfg.K, cfg.CompareHeaders = 30, byLength
	s := stepped(t, cfg, slices.Concat(run(genesis, 27, "ours"), fork)...)
	require.Equal(t, tipOf(fork), s.sel.Tip())
}

func TestDefaultHasAFollowerForEachOfManyPeers(t *testing.T) {
	open(t, config(store.NewMemory()), func(ctx context.Context, c *Chain[tallied]) {
		for range 1000 {
			f, err := c.NewFollower(ctx)
			require.NoError(t, err)
			defer f.Close(ctx)
		}
	})
}

func TestDefaultsAreThoseDocumented(t *testing.T) {
	cfg := eraseConfig(config(store.NewMemory()))
	cfg.K, cfg.Ledger = 5000, struct{ Ledger[any] }{}
	want := cfg
	want.Order, want.Durability, want.SnapshotEvery = Longest{}, store.Durable, 1000
	want.QueueMax, want.VolatileMax, want.VolatileBytesMax = 512, 10_000, 24<<20
	want.StagedBytesMax = 10_000 << 20
	want.InvalidMax, want.FollowersMax, want.LogMax = 1024, 1<<20, 64
	require.NoError(t, cfg.complete())
	require.Equal(t, want, cfg)

	withStates := compact(saving())
	withStates.SnapshotEvery = 0
	c := &Chain[tallied]{stepped(t, withStates).c}
	require.Equal(t, 16, c.SnapshotEvery())
	require.Equal(t, 5, c.K())
}

func TestConfigRefusesAGenesisSlotAndALastSnapshotWithVotes(t *testing.T) {
	cfg := votedConfig()
	cfg.SnapshotAtEnd = true
	_, err := Begun(compact(cfg))
	require.ErrorContains(t, err, "Config.ExternalFinality excludes")
	cfg.Genesis.Point.Slot = 1
	_, err = Begun(cfg)
	require.ErrorContains(t, err, "Config.Genesis")
}
