package cli

import (
	"context"
	"encoding/base64"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/store"
)

func fileText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(text)
}

func TestResetDeletesOnlyTheStore(t *testing.T) {
	dir, folders := initFolders(t, 2, "--slot", "1h")
	for _, nodeDir := range folders {
		for range 2 { // the second opening writes a table
			require.NoError(t, folder.WithStore(t.Context(), nodeDir, func(ctx context.Context, st store.Store) error {
				var b store.Batch
				b.Put([]byte("old"), []byte("chain"))
				_, err := st.Apply(ctx, &b, store.Durable)
				return err
			}))
		}
	}
	others := []string{"NOTES.txt", "checkpoint", "1.log", "marker.txt", "saved/000004.sst"}
	db := folder.StoreDir(folders[0])
	require.NoError(t, os.Mkdir(filepath.Join(db, "saved"), 0o700))
	for _, name := range others {
		require.NoError(t, os.WriteFile(filepath.Join(db, name), []byte(name), 0o600))
	}
	mustRun(t, "reset", "--home", dir, "--yes")
	for _, name := range others {
		require.Equal(t, name, fileText(t, db, name))
	}
	left, err := os.ReadDir(folder.StoreDir(folders[1]))
	require.NoError(t, err)
	require.Empty(t, left, "pebble.IsStoreFile misses a name")
	require.NoError(t, folder.WithStore(t.Context(), folders[0], func(_ context.Context, st store.Store) error {
		_, err := st.Get([]byte("old"))
		require.ErrorIs(t, err, store.ErrNotFound)
		return nil
	}))
	spawn(t, folders[0]).end(t, syscall.SIGTERM)
}

func TestCopiesAreNotNodes(t *testing.T) {
	dir, folders := initFolders(t, 1)
	backup, copied := filepath.Join(dir, "a-backup"), filepath.Join(dir, "node1")
	mustRun(t, "backup", "--home", folders[0], "--out", backup)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "grafana"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "grafana", home.ConfigFile), []byte("{}"), 0o600))
	mustRun(t, "backup", "--home", dir, "--out", filepath.Join(t.TempDir(), "saved"))

	state := func() string { return fileText(t, backup, home.GenesisFile) + fileText(t, backup, home.GenerationFile) }
	before := state()
	status, stdout, stderr := command(t.Context(), "reset", "--home", dir, "--yes")
	require.Equal(t, 0, status, stderr)
	require.Contains(t, stdout, " 1 nodes ")
	require.Contains(t, stderr, backup+" is a copy of "+folders[0])
	require.Equal(t, before, state())

	require.NoError(t, os.CopyFS(copied, os.DirFS(folders[0])))
	_, err := home.Open(dir)
	require.ErrorContains(t, err, copied+" is a copy of "+folders[0])

	require.NoError(t, os.RemoveAll(folders[0])) // now neither is known to be the original
	mustFail(t, "hold the same key", "reset", "--home", dir, "--yes")
	require.Equal(t, before, state())
}

func TestResetUpdatesTheManifests(t *testing.T) {
	dir, folders := initFolders(t, 1, "--deploy", "kubernetes")
	path := filepath.Join(dir, "kubernetes.yaml")
	require.NoError(t, os.WriteFile(path, []byte(fileText(t, path)+"# edited\n"), 0o600))
	_, _, stderr := command(t.Context(), "reset", "--home", dir, "--yes")
	require.Contains(t, stderr, path+" has the new genesis")
	for _, want := range []string{
		base64.StdEncoding.EncodeToString([]byte(fileText(t, dir, home.GenesisFile))), strconv.Quote(fileText(t, folders[0], home.ConfigFile)), "# edited",
	} {
		require.Contains(t, fileText(t, path), want)
	}
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.EqualValues(t, 0o600, info.Mode().Perm())

	require.NoError(t, os.WriteFile(path, []byte("rewritten"), 0o600))
	status, _, stderr := command(t.Context(), "reset", "--home", dir, "--yes")
	require.Equal(t, 0, status)
	require.Contains(t, stderr, path+" did not get the new genesis")
	require.Equal(t, "rewritten", fileText(t, path))
}
