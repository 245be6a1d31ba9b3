package cli

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

// TestOrphan: a child ends when the process that started it is gone, even if that had no time to say so.
func TestOrphan(t *testing.T) {
	places := t.TempDir()
	t.Setenv("TMPDIR", places) // a parent that is killed leaves the child's directory there
	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		out := newOutput()
		parent := exec.CommandContext(ctx, os.Args[0], "up", "--nodes", "2", "--kill-restart", "--base-port", "0")
		parent.Stdout = out
		require.NoError(t, parent.Start())
		_, err := out.await(ctx, `node1 http\S+/status process \d+`)
		require.NoError(t, errors.Join(err, parent.Process.Kill()))
		require.Error(t, parent.Wait())
		stores, err := filepath.Glob(filepath.Join(places, "*", "node1", home.StoreFolder))
		require.NoError(t, err)
		require.Len(t, stores, 1)
		for { // the child holds its store until it ends
			err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				_, err := pebble.Open(s, stores[0], pebble.Config{})
				return err
			})
			if !errors.Is(err, pebble.ErrLocked) {
				return err
			}
			if err := env.Sleep(ctx, 10*time.Millisecond); err != nil {
				return err
			}
		}
	})
	require.NoError(t, err)
}
