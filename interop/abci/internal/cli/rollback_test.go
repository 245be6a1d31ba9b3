//go:build unix

package cli

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

func TestRollbackSparesAValidatorWithHiddenLocks(t *testing.T) {
	t.Parallel()
	_, home := newHome(t)
	running, path := filepath.Join(home, "running"), filepath.Join(home, storeDir)
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		db, err := pebble.Open(s, running, pebble.Config{})
		require.NoError(t, err)
		guard, err := process.OpenGuard(ctx, process.GuardConfig{File: filepath.Join(home, "generation"), Store: db, Key: "k"})
		require.NoError(t, err)
		require.NoError(t, guard.Start(ctx, s))

		// The command sees the same files under another name, and a lock file that nobody holds.
		require.NoError(t, os.MkdirAll(path, 0o700))
		files, err := os.ReadDir(running)
		require.NoError(t, err)
		for _, f := range files {
			if f.Name() != "LOCK" {
				require.NoError(t, os.Link(filepath.Join(running, f.Name()), filepath.Join(path, f.Name())))
			}
		}
		err = execute(t, rollbackCommand(), "--home", home, "--binary", filepath.Join(home, "missing"))
		require.ErrorIs(t, err, pebble.ErrLocked)
		return nil
	}))
}
