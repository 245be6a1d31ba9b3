package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/store"
)

// ranWith leaves in a folder what a node does that has run with this data directory.
func ranWith(t *testing.T, nodeDir, data, generation string) {
	require.NoError(t, folder.WithStore(t.Context(), data, func(context.Context, store.Store) error { return nil }))
	require.NoError(t, os.WriteFile(folder.GuardFile(nodeDir), []byte("1\n"), 0o644))
	require.NoError(t, os.WriteFile(folder.GuardFile(data), []byte(generation), 0o644))
	if data != nodeDir {
		require.NoError(t, os.WriteFile(filepath.Join(nodeDir, "endpoints.json"), []byte(`{"data_dir":"`+filepath.ToSlash(data)+`"}`), 0o644))
	}
}

// failsEarly runs a command in this process that must fail before it starts a node, and returns its error.
func failsEarly(t *testing.T, want string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	status, _, stderr := command(ctx, args...)
	require.Equal(t, 1, status, strings.Join(args, " "))
	require.Contains(t, stderr, want)
	return stderr
}

func TestForgottenDataDirectoryIsNamed(t *testing.T) {
	dir, folders := initFolders(t, 1)
	nodeDir, data, typo := folders[0], t.TempDir(), filepath.Join(t.TempDir(), "typo")
	ranWith(t, nodeDir, data, "5\n")
	refusedEverywhere := func() {
		for _, args := range [][]string{
			{"node", "--home", nodeDir},
			{"node", "--home", nodeDir, "--data-dir", typo},
			{"up", "--data-dir", dir},
			{"store", "verify", "--home", nodeDir},
			{"store", "checkpoint", "--home", nodeDir, "--out", typo},
			{"store", "restore", "--home", nodeDir, "--from", typo},
			{"store", "restore", "--home", nodeDir, "--from", typo, "--data-dir", typo},
		} {
			require.NotContains(t, failsEarly(t, "last ran with --data-dir "+folder.ShellLine(data), args...), "store restore")
			require.NoDirExists(t, typo)
		}
	}
	refusedEverywhere()
	require.NoError(t, os.RemoveAll(folder.StoreDir(nodeDir)))
	refusedEverywhere()
	ranWith(t, nodeDir, nodeDir, "4\n") // the older store from which data was copied
	refusedEverywhere()
	ranWith(t, nodeDir, nodeDir, "5\n") // copied back
	require.NoError(t, folder.CheckNotEmptied(nodeDir, false))

	emptyStore(t, nodeDir)
	emptyStore(t, data)
	advice := failsEarly(t, folder.ShellLine("store", "restore", "--home", nodeDir, "--data-dir", data), "node", "--home", nodeDir)
	require.NotContains(t, advice, "mounted")
}

func TestAStoreThatWasCopiedToADataDirectoryIsNotUsedAgain(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	nodeDir := folders[0]
	data := filepath.Join(t.TempDir(), "volume")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "1")
	require.NoError(t, os.CopyFS(folder.StoreDir(data), os.DirFS(folder.StoreDir(nodeDir))))
	spawn(t, nodeDir, "--data-dir", data).end(t, syscall.SIGTERM)

	require.NoError(t, os.Rename(data, data+".unmounted"))
	mustFail(t, "it was in "+data, "node", "--home", nodeDir, "--data-dir", data)
	mustFail(t, "has lost data", "node", "--home", nodeDir)
	require.NoError(t, os.Rename(data+".unmounted", data))
	spawn(t, nodeDir, "--data-dir", data).end(t, syscall.SIGTERM)

	require.NoError(t, os.RemoveAll(folder.StoreDir(nodeDir)))
	require.NoError(t, os.Rename(folder.StoreDir(data), folder.StoreDir(nodeDir)))
	require.NoError(t, os.RemoveAll(data))
	spawn(t, nodeDir).end(t, syscall.SIGTERM)
}

func TestACopyThatTheFolderHasOvertakenIsRefused(t *testing.T) {
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "raft")
	nodeDir := folders[0]
	spawn(t, nodeDir).end(t, syscall.SIGTERM)
	data := t.TempDir()
	copyStore := func() {
		require.NoError(t, os.RemoveAll(folder.StoreDir(data)))
		require.NoError(t, os.CopyFS(folder.StoreDir(data), os.DirFS(folder.StoreDir(nodeDir))))
	}
	copyStore()
	spawn(t, nodeDir).end(t, syscall.SIGTERM)

	mustFail(t, "has lost data", "node", "--home", nodeDir, "--data-dir", data)
	copyStore()
	spawn(t, nodeDir, "--data-dir", data).end(t, syscall.SIGTERM)
}

func TestARestoredDataDirectoryOutranksAnOldFolder(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "raft")
	nodeDir := folders[0]
	spawn(t, nodeDir).end(t, syscall.SIGTERM)
	file := filepath.Join(t.TempDir(), "checkpoint")
	mustRun(t, "store", "checkpoint", "--home", nodeDir, "--out", file)
	restore := []string{"store", "restore", "--home", nodeDir, "--from", file, "--unsafe-allow-old", "--replace"}
	for range 2 { // each raises the generation as much as 33 hours of running do
		mustRun(t, restore...)
	}

	data := t.TempDir()
	mustRun(t, append(restore, "--data-dir", data, "--era", "1")...)
	spawn(t, nodeDir, "--data-dir", data).end(t, syscall.SIGTERM)
	failsEarly(t, "last ran with --data-dir "+folder.ShellLine(data), "node", "--home", nodeDir)
}

func TestReplaceKeepsALinkedStoreOnItsVolume(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "raft")
	nodeDir := folders[0]
	volume := t.TempDir()
	require.NoError(t, os.Remove(folder.StoreDir(nodeDir)))
	if err := os.Symlink(volume, folder.StoreDir(nodeDir)); err != nil {
		t.Skip(err)
	}
	spawn(t, nodeDir).end(t, syscall.SIGTERM)
	file := filepath.Join(t.TempDir(), "checkpoint")
	mustRun(t, "store", "checkpoint", "--home", nodeDir, "--out", file)

	for _, old := range []string{".old-1", ".old-2"} {
		mustRun(t, "store", "restore", "--home", nodeDir, "--from", file, "--unsafe-allow-old", "--replace")
		target, err := os.Readlink(folder.StoreDir(nodeDir))
		require.NoError(t, err)
		require.Equal(t, volume, target)
		require.FileExists(t, filepath.Join(volume, old, "SYNOD"))
	}
	spawn(t, nodeDir).end(t, syscall.SIGTERM)

	// A new store needs an empty directory, and the operator's own files must stay where they are.
	unrelated := filepath.Join(volume, "checkpoint")
	require.NoError(t, os.Rename(file, unrelated))
	status, _, stderr := command(t.Context(), "store", "restore", "--home", nodeDir, "--from", unrelated, "--unsafe-allow-old", "--replace", "--era", "2")
	require.Zero(t, status, stderr)
	require.Contains(t, stderr, `unrelated files such as "checkpoint"`)
	require.NotContains(t, stderr, "delete it")
	require.FileExists(t, unrelated)
	spawn(t, nodeDir).end(t, syscall.SIGTERM)
}

func TestReplaceMindsTheOperatorsFilesInTheStore(t *testing.T) {
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "raft")
	spawn(t, folders[0]).end(t, syscall.SIGTERM)
	outside := filepath.Join(t.TempDir(), "checkpoint")
	inside := filepath.Join(folders[0], "db", ".checkpoint")
	mustRun(t, "store", "checkpoint", "--home", folders[0], "--out", outside)
	require.NoError(t, os.Link(outside, inside))
	restore := []string{"store", "restore", "--home", folders[0], "--unsafe-allow-old", "--replace", "--from"}

	mustFail(t, "move the checkpoint out", append(restore, inside)...)
	alias := filepath.Join(t.TempDir(), "alias")
	require.NoError(t, os.Symlink(folders[0], alias))
	mustFail(t, "move the checkpoint out", append(restore, filepath.Join(alias, "db", ".checkpoint"))...)
	require.FileExists(t, inside)

	status, _, stderr := command(t.Context(), append(restore, outside)...)
	require.Zero(t, status, stderr)
	require.Contains(t, stderr, `unrelated files such as ".checkpoint"`)
}
