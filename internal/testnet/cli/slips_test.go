package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestKeyIsMadeBeforeTheLaunch(t *testing.T) {
	t.Chdir(t.TempDir())
	failsEarly(t, "name the directory for the key with --home", "keys", "new", "owner")
	status, made, stderr := command(t.Context(), "keys", "new", "owner", "--home", "wallet")
	require.Zero(t, status, stderr)
	require.Contains(t, stderr, "wallet belongs to no network yet")
	require.Equal(t, made, mustRun(t, "keys", "show", "owner", "--home", "wallet"))

	require.NoError(t, os.WriteFile(filepath.Join("wallet", home.GenesisFile), []byte("x"), 0o600))
	failsEarly(t, "is corrupt", "keys", "new", "second", "--home", "wallet")
}

func TestSlipsGetARemedy(t *testing.T) {
	dirs, files := prepared(t, "1")
	failsEarly(t, "until genesis install has completed it", "node", "--home", dirs[0])
	out := t.TempDir()
	mustRun(t, assembling(out, files[0], "--start-time", "2020-01-31T12:00:00Z")...)
	failsEarly(t, "choose another --out", assembling(out, files[0])...)
	failsEarly(t, "is a directory: want a checkpoint", "store", "verify", "--from", out)
	failsEarly(t, "connection refused; check --node, and that the node runs", "status", "--node", closedPort(t))
}

func TestRefusedRestoreCanBeUndone(t *testing.T) {
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "1")
	file := filepath.Join(t.TempDir(), "checkpoint")
	mustRun(t, "store", "checkpoint", "--home", folders[0], "--out", file)
	db := folder.StoreDir(folders[0])
	failsEarly(t, "replace the files in "+db+" with those in "+db+".old-1", "store", "restore", "--home", folders[0], "--from", file, "--replace")

	require.NoError(t, os.RemoveAll(db))
	require.NoError(t, os.Rename(db+".old-1", db))
	mustRun(t, "up", "--data-dir", dir, "--until-block", "3")
}
