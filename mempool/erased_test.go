package mempool

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/erase/erasetest"
	"github.com/synodkit/synod/store"
)

func poolOf[S, X any](p *Pool[S, X]) *pool[any, any] { return p.pool.(*pool[any, any]) }

// openIdle is like Open, but starts no tasks.
func openIdle[S, X any](ctx context.Context, cfg Config[S, X]) (*Pool[S, X], *syncer[any, any], error) {
	p, t, err := open(ctx, eraseConfig(cfg))
	return &Pool[S, X]{pool: p}, t, err
}

func TestErasingKeepsEveryConfigField(t *testing.T) {
	cfg := newWorld(3).config(store.NewMemory())
	cfg.Index = struct{ Index }{}
	require.Empty(t, erasetest.LostFields(cfg, eraseConfig))
	require.Zero(t, eraseConfig(Config[int, int]{}))
}

func TestZeroSnapshotIsEmpty(t *testing.T) {
	var s Snapshot[int, string]
	require.Empty(t, slices.Collect(s.All()))
	require.Nil(t, s.Fit(chain.Tip{}, 0, 100))
	require.Nil(t, s.FitWithout(map[chain.Hash]bool{{1}: true}, chain.Tip{}, 0, 100))
}
