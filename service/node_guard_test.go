package service

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// soleMember returns the configuration of a cluster of one that has run once, and its generation file.
func soleMember(t *testing.T, generationDir string) (Config, string) {
	c := Config{Dir: t.TempDir(), GenerationDir: generationDir}
	id, err := Init(c.Dir)
	require.NoError(t, err)
	c.Peers = []string{string(id) + "@127.0.0.1:0"}
	require.NoError(t, second(openOnce(t, c)))
	if generationDir == "" {
		generationDir = c.Dir
	}
	return c, generationFile(generationDir, id)
}

// setBack lets a member run once more, and then returns dir to its earlier content.
func setBack(t *testing.T, c Config, dir string) {
	older := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, os.CopyFS(older, os.DirFS(dir)))
	require.NoError(t, second(openOnce(t, c)))
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.Rename(older, dir))
}

func TestAnOlderStoreIsRefused(t *testing.T) {
	c, file := soleMember(t, "")
	setBack(t, c, c.Dir)
	require.NoError(t, second(openOnce(t, c)), "the file went back with the store")

	setBack(t, c, filepath.Join(c.Dir, storeDir))
	for range 3 { // attempts must not bring the store up to the file
		err := second(openOnce(t, c))
		require.ErrorIs(t, err, ErrDataLost)
		require.ErrorContains(t, err, file)
	}
	require.NoError(t, os.Remove(file))
	require.NoError(t, second(openOnce(t, c)))

	require.NoError(t, os.RemoveAll(filepath.Join(c.Dir, storeDir)))
	require.NoError(t, os.Remove(filepath.Join(c.Dir, startedFile)))
	require.NoError(t, second(openOnce(t, c)), "a reset that keeps the key")
}

func TestGenerationDirRevealsACopyOfTheDirectory(t *testing.T) {
	long.SkipUnlessWide(t)
	c, _ := soleMember(t, t.TempDir())
	setBack(t, c, c.Dir)
	require.ErrorIs(t, second(openOnce(t, c)), ErrDataLost)

	replacement, _ := soleMember(t, c.GenerationDir)
	replacement.GenerationDir = filepath.Join(c.GenerationDir, "not mounted")
	require.ErrorIs(t, second(openOnce(t, replacement)), ErrConfig)
}

func TestADirectoryWithoutAGenerationGetsOne(t *testing.T) {
	c, file := soleMember(t, "")
	require.NoError(t, os.Remove(file))
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		db, err := pebble.Open(s, filepath.Join(c.Dir, storeDir), pebble.Config{})
		require.NoError(t, err)
		w := newBatchWriter(db)
		w.batch.Delete([]byte(generationKey))
		return w.flush(ctx, store.Durable)
	}))
	result, err := openOnce(t, c)
	require.NoError(t, err)
	require.Equal(t, 2, result.Count)
	require.FileExists(t, file)
}

func TestAnUnwritableGenerationFileIsRefused(t *testing.T) {
	c, file := soleMember(t, "")
	require.NoError(t, os.Mkdir(file+".tmp", 0o700)) // permissions would not stop root
	require.ErrorContains(t, second(openOnce(t, c)), file)
	require.NoError(t, os.Remove(file+".tmp"))
	require.NoError(t, second(openOnce(t, c)))
}

func TestNewNodeGuardsAPebbleStoreByDefault(t *testing.T) {
	dir, stop := filepath.Join(t.TempDir(), "db"), errors.New("stop")
	run := func(id ID) error {
		return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			db, err := pebble.Open(s, dir, pebble.Config{})
			require.NoError(t, err)
			network, err := simnet.New(simnet.Config{}).Join(ctx, id, simnet.NodeConfig{})
			require.NoError(t, err)
			_, err = NewNode(ctx, s, NodeConfig{Network: network, Store: db})
			return cmp.Or(err, stop)
		})
	}
	require.ErrorIs(t, run("a"), stop)
	older := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, os.CopyFS(older, os.DirFS(dir)))
	require.ErrorIs(t, run("a"), stop)
	require.NoError(t, errors.Join(os.RemoveAll(dir), os.Rename(older, dir)))
	require.ErrorIs(t, run("a"), ErrDataLost)

	require.NoError(t, os.RemoveAll(dir))
	require.ErrorIs(t, run("a"), ErrDataLost)
	require.ErrorIs(t, run("b"), stop, "a replacement in the same directory")
	require.NoError(t, errors.Join(os.RemoveAll(dir), os.RemoveAll(dir+".generation")))
	require.ErrorIs(t, run("a"), stop, "a new cluster")
}

// startNode starts and stops the node "a" on a Pebble store behind a wrapper.
func startNode(t *testing.T, dir string, wrap func(store.Store) store.Store) error {
	return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		db, err := pebble.Open(s, dir, pebble.Config{})
		require.NoError(t, err)
		network, err := simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})
		require.NoError(t, err)
		_, err = NewNode(ctx, s, NodeConfig{Network: network, Store: wrap(db)})
		return err
	})
}

func TestRenamingWrappersHaveTheirOwnGuards(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "db")
	start := func(prefix string) error {
		return startNode(t, dir, func(st store.Store) store.Store { return struct{ store.Store }{store.Under(st, prefix)} })
	}
	for _, prefix := range []string{"a/", "b/", "b/", "a/"} {
		require.NoError(t, start(prefix))
	}
	require.NoError(t, os.RemoveAll(dir))
	err := start("b/")
	require.ErrorIs(t, err, ErrDataLost)
	require.ErrorContains(t, err, process.CopiedInRemedy)
}

// withDir names a directory by a method that no guard calls.
type withDir struct{ *store.Memory }

func (withDir) Dir() string { return "db" }

func TestAStoreWithDirButNoDiskIsRefused(t *testing.T) {
	st := withDir{store.NewMemory()}
	require.ErrorIs(t, startNode(t, t.TempDir(), func(store.Store) store.Store { return st }), ErrConfig)
	require.ErrorIs(t, second(OpenDiskMap(t.Context(), st, "")), ErrConfig)
}

func kindsOf(s Status) (kinds []health.Kind) {
	for _, c := range s.Conditions {
		kinds = append(kinds, c.Kind)
	}
	return kinds
}

func TestTheGenerationFollowsWritesThatHaveRoom(t *testing.T) {
	everyProtocol(t, func(w *world) {
		w.generations, w.capacity = process.MemoryFiles{}, 1<<30
		m := w.cluster()[0]
		advances := func(commands int) bool {
			before := string(w.generations[generationFile(".", m.id)])
			w.add(m.Client, commands)
			w.sleep(10 * time.Second)
			return string(w.generations[generationFile(".", m.id)]) != before
		}
		w.True(advances(1))
		w.False(advances(0), "an idle member")
		w.NoError(m.disks[0].Resize(w.ctx, generationRoom))
		w.False(advances(1), "a nearly full disk")
		m.crash()
		w.NoError(m.start())
		w.NoError(m.disks[0].Resize(w.ctx, w.capacity))
		w.True(advances(0))
	})
}

func TestConditionsFollowTheQuorum(t *testing.T) {
	everyProtocol(t, func(w *world) {
		members := w.cluster()
		w.sleep(time.Minute)
		w.Empty(members[0].status().Conditions, "an idle cluster")
		for _, m := range members[1:] {
			m.crash()
		}
		w.sleep(30 * time.Second)
		s := members[0].status()
		w.Equal([]health.Kind{health.NoQuorum}, kindsOf(s))
		w.Contains(s.State, s.Conditions[0].Cause)
		w.Empty(s.Warnings)
		for _, m := range members[1:] {
			w.NoError(m.start())
		}
		w.add(members[0].Client, 1)
		w.sleep(10 * time.Second)
		w.Empty(members[0].status().Conditions)
		w.NoError(members[0].Fence(w.ctx))
		w.Equal([]health.Kind{health.Halted}, kindsOf(members[0].status()))
	})
}
