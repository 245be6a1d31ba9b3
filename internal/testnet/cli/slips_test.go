package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestKeyIsMadeBeforeTheLaunch(t *testing.T) {
	t.Chdir(t.TempDir())
	failsEarly(t, "name the directory for the key with --home", "keys", "new", "owner")
	failsEarly(t, "name the directory for the key with --home", "keys", "new", "owner", "--home", "")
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

func TestRefusedRestorePutsTheStoreBack(t *testing.T) {
	for _, layout := range []string{"plain", "link", "link with notes"} {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			dir, folders := initFolders(t, 1, "--consensus", "tendermint")
			db := folder.StoreDir(folders[0])
			if layout != "plain" {
				require.NoError(t, os.Remove(db))
				require.NoError(t, os.Symlink(t.TempDir(), db))
			}
			mustRun(t, "up", "--data-dir", dir, "--until-block", "1")
			file := filepath.Join(t.TempDir(), "checkpoint")
			mustRun(t, "store", "checkpoint", "--home", folders[0], "--out", file)
			if layout == "link with notes" {
				require.NoError(t, os.WriteFile(filepath.Join(db, "notes"), nil, 0o600))
			}
			files := func() []string {
				names, err := filepath.Glob(filepath.Join(db+"*", "*"))
				require.NoError(t, err)
				target, _ := os.Readlink(db) // empty unless it is a link
				return append(names, target)
			}
			before := files()

			failsEarly(t, "the old store is back in "+db, "store", "restore", "--home", folders[0], "--from", file, "--replace")
			require.Equal(t, before, files())
			noted, err := stoppedSince(folders[0], time.Time{})
			require.NoError(t, err)
			require.NotZero(t, noted)

			mustRun(t, "up", "--data-dir", dir, "--until-block", "3")
			noted, err = stoppedSince(folders[0], time.Time{})
			require.NoError(t, err)
			require.Zero(t, noted, "the node has signed since the first attempt")
		})
	}
}
