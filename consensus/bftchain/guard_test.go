package bftchain

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

func TestValidatorRefusesAnEmptiedOrOlderStore(t *testing.T) {
	dir, older := filepath.Join(t.TempDir(), "db"), t.TempDir()
	startAndStop := func(key sign.PrivateKey, voteFrom uint64) error {
		return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) (err error) {
			c := leastConfig()
			c.Key, c.VoteFrom = key, voteFrom
			if c.Store, err = pebble.Open(s, dir, pebble.Config{}); err != nil {
				return err
			}
			if _, err = Open(ctx, s, c); err == nil {
				s.Stop()
			}
			return err
		})
	}
	require.NoError(t, startAndStop(keyOf(0), 0))
	require.NoError(t, os.CopyFS(older, os.DirFS(dir)))
	require.NoError(t, startAndStop(keyOf(0), 0), "a restart")

	require.NoError(t, os.RemoveAll(dir))
	require.ErrorIs(t, startAndStop(keyOf(0), 0), process.ErrStale, "an emptied store")

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.CopyFS(dir, os.DirFS(older)))
	err := startAndStop(keyOf(0), 0)
	require.ErrorIs(t, err, process.ErrStale, "an older store")
	require.ErrorContains(t, err, "db.generation")

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, startAndStop(sign.PrivateKey{}, 0), "a follower casts no votes")

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.RemoveAll(dir+".generation"))
	require.NoError(t, startAndStop(keyOf(0), 10), "the way back that the error names")
}
