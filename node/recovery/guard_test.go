package recovery_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// bindRoundRobin does to a store what the start of a node with round-robin leaders does first.
func bindRoundRobin(ctx context.Context, st store.Store, g chain.Genesis) error {
	engine, err := node.RoundRobin(node.RoundRobinConfig{Genesis: g})
	if err != nil {
		return err
	}
	return engine.InitStore(ctx, st, g)
}

func TestGuardAcceptsOnlyTheNewestStore(t *testing.T) {
	ctx, path, st, g := t.Context(), filepath.Join(t.TempDir(), "generation"), store.NewMemory(), genesisAt(time.Unix(1e9, 0))
	open := func(st store.Store, member int) error {
		_, err := recovery.OpenGuard(ctx, path, st, keyOf(member).Public())
		return err
	}
	require.NoError(t, bindRoundRobin(ctx, st, g))
	require.NoError(t, open(st, 0))
	older := restoredCopy(ctx, t, st)
	require.NoError(t, open(st, 0))
	require.ErrorIs(t, open(store.NewMemory(), 0), recovery.ErrStale)
	require.ErrorIs(t, open(older, 0), recovery.ErrStale)
	require.ErrorIs(t, open(st, 1), recovery.ErrStale, "another validator's store")

	require.NoError(t, os.WriteFile(path, nil, 0o600))
	require.ErrorContains(t, open(st, 0), "want a generation number")
	require.NoError(t, os.WriteFile(path, []byte("1\r\n"), 0o600))
	require.NoError(t, open(st, 0), "a crash between the store's write and the file's")

	require.NoError(t, recovery.Rejoin(ctx, older, recovery.Config{Genesis: g, Key: keyOf(0), Stopped: g.Start, GuardFile: path}))
	require.ErrorIs(t, open(st, 0), recovery.ErrStale, "the store that was replaced")
	require.NoError(t, open(older, 0))
}

func TestGuardAdvancesWhileRunningAndAtTheEnd(t *testing.T) {
	path := filepath.Join(t.TempDir(), "generation")
	require.NoError(t, os.WriteFile(path, []byte("0\n"), 0o600))
	result := sim.Run(1, func(ctx context.Context) error {
		guard, err := recovery.OpenGuard(ctx, path, store.NewMemory(), keyOf(0).Public())
		if err != nil {
			return err
		}
		ctx, cancel := env.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		return guard.Run(ctx)
	})
	require.ErrorIs(t, result.Err, context.DeadlineExceeded)
	generation, err := recovery.Generation(path)
	require.NoError(t, err)
	require.EqualValues(t, 4, generation)
}

func TestGuardOutlastsAShortFailureOfItsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "generation")
	var lasted time.Duration
	result := sim.Run(1, func(ctx context.Context) error {
		guard, err := recovery.OpenGuard(ctx, path, store.NewMemory(), keyOf(0).Public())
		if err == nil {
			err = os.RemoveAll(filepath.Dir(path))
		}
		if err != nil {
			return err
		}
		began := env.Now(ctx)
		defer func() { lasted = env.Since(ctx, began) }()
		return guard.Run(ctx)
	})
	require.ErrorIs(t, result.Err, os.ErrNotExist)
	require.Equal(t, 2*time.Minute, lasted.Round(time.Second))
}
