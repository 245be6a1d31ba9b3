package abci

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/unprivileged"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

func TestVoteFromLetsAStaleValidatorReturn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	for i := range 3 {
		c.start(i, &journal{})
	}
	c.base.GenerationFile = filepath.Join(t.TempDir(), "generation")
	restart := func(n *testNode, st store.Store) *testNode {
		n.stop()
		return c.startOn(3, serveApp(t, &journal{}), st)
	}
	n := c.start(3, &journal{})
	n.reach(3)
	older, replaced := copyOf(t, n.config.Store), n.config.Store

	c.base.VoteFrom = 1 // left over from an earlier recovery
	n = restart(n, older)
	require.ErrorIs(t, n.failure(), recovery.ErrStale)

	c.base.VoteFrom = 1 << 30
	n = restart(n, older)
	require.Eventually(t, func() bool {
		return stm.Peek(t.Context(), func(tx *stm.Tx) bool {
			_, ok := n.Health().Get(tx, health.NotVoting)
			return ok
		})
	}, patience, 20*time.Millisecond)
	require.Equal(t, http.StatusServiceUnavailable, answerOf(n.Handler(), "/ready").Code)

	c.base.VoteFrom = 0
	n = restart(n, older)
	n.reach(0)
	require.ErrorIs(t, restart(n, replaced).failure(), recovery.ErrStale)
}

func TestAPebbleStoreIsGuardedByDefault(t *testing.T) {
	t.Parallel()
	c, dir := newCluster(t, tendermint.Protocol(), 1), filepath.Join(t.TempDir(), "db")
	run := func() error {
		return registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			db, err := pebble.Open(s, dir, pebble.Config{})
			require.NoError(t, err)
			n := c.startOn(0, serveApp(t, &journal{}), struct{ store.Store }{db})
			defer n.stop()
			return n.await(func(s Status) bool { return s.Height >= 2 })
		})
	}
	require.NoError(t, run())
	require.NoError(t, run())
	require.NoError(t, os.Rename(dir, dir+".former"))
	require.ErrorIs(t, run(), recovery.ErrStale)
	require.NoError(t, os.RemoveAll(dir+".generation"))
	require.NoError(t, run())

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.Rename(dir+".former", dir))
	require.ErrorIs(t, run(), recovery.ErrStale, "the store from before the file was deleted")
}

// withDir names a directory by a method that no guard calls.
type withDir struct{ *store.Memory }

func (withDir) Dir() string { return "db" }

func TestVoteFromOutlastsACrashDuringTheStart(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 4)
	for i := range 3 {
		c.start(i, &journal{})
	}
	c.base.GenerationFile = filepath.Join(t.TempDir(), "generation")
	n := c.start(3, &journal{})
	n.reach(2)
	config := n.config
	config.Store, config.VoteFrom = copyOf(t, config.Store), 1<<30
	n.stop()

	crashed, err := New(config)
	require.NoError(t, err)
	guard, err := crashed.guard.open(t.Context())
	require.NoError(t, err)
	require.NoError(t, guard.Advance(t.Context())) // its host never runs

	height := n.height()
	n = c.startOn(3, serveApp(t, &journal{}), config.Store)
	n.reach(height + 2)
	status, err := stm.Query(t.Context(), n.replica.Load(t.Context()).Status)
	require.NoError(t, err)
	require.False(t, status.Voting)
}

func TestAFullNodeStartsFromAnOlderCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	c.start(0, &journal{})
	c.base.GenerationFile = filepath.Join(t.TempDir(), "generation")
	n := c.start(1, &journal{})
	n.reach(2)
	older := copyOf(t, n.config.Store)
	n.stop()
	handler := c.startOn(1, serveApp(t, &journal{}), older).Handler()
	require.Eventually(t, func() bool { return answerOf(handler, "/ready").Code == http.StatusOK }, patience, 20*time.Millisecond)
}

func TestOnlyAValidatorNeedsAWritableGenerationFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tendermint.Protocol(), 1)
	c.base.GenerationFile = filepath.Join(t.TempDir(), "generation")
	obstacle := c.base.GenerationFile + ".tmp" // permissions would not stop root
	require.NoError(t, os.Mkdir(obstacle, 0o700))
	c.start(1, &journal{}).reach(0)

	validator := c.start(0, &journal{})
	require.ErrorContains(t, validator.await(func(Status) bool { return true }), "--generation-file")
	validator.stop()
	require.NoError(t, os.Remove(obstacle))
	c.startOn(0, serveApp(t, &journal{}), validator.config.Store).reach(1)
}

func TestAFullNodeWarnsOfAnUnwritableGenerationFile(t *testing.T) {
	t.Parallel()
	for _, writable := range []bool{true, false} {
		c := newCluster(t, tendermint.Protocol(), 1)
		dir := t.TempDir()
		c.base.GenerationFile = filepath.Join(dir, "generation")
		node, err := New(c.config(1, serveApp(t, &journal{}), store.NewMemory()))
		require.NoError(t, err)
		if !writable {
			require.NoError(t, os.Remove(dir)) // permissions would not stop root
		}
		n := c.run(node)
		n.reach(0)
		warning, err := stm.Query(t.Context(), func(tx *stm.Tx) health.Condition {
			c, _ := n.Health().Get(tx, generationKind)
			return c
		})
		require.NoError(t, err)
		require.Equal(t, !writable, warning.Warning)
		left, _ := os.ReadDir(dir)
		require.Empty(t, left)
	}
}

func TestAFullNodeWarnsOfADirectoryThatCannotBeSynced(t *testing.T) {
	unprivileged.Enter(t)
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o300))
	defer os.Chmod(dir, 0o700)
	g := storeGuard{config: &Config{GenerationFile: filepath.Join(dir, "generation")}}
	require.True(t, g.checkFile().Warning)
}
