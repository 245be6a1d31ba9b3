//go:build unix

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
)

// whilePaused runs f while a node's process is stopped by a signal.
func whilePaused(t *testing.T, n *spawned, f func()) {
	require.NoError(t, n.cmd.Process.Signal(syscall.SIGSTOP))
	defer func() { require.NoError(t, n.cmd.Process.Signal(syscall.SIGCONT)) }()
	f()
}

// hideLocks gives a running node's two locked names new inodes. Commands then see what a host sees of a
// folder that it shares with a virtual machine: the files, but no lock.
func hideLocks(t *testing.T, n *spawned, dir string) {
	whilePaused(t, n, func() {
		locked := filepath.Join(t.TempDir(), "locked")
		require.NoError(t, os.Rename(dir, locked))
		require.NoError(t, os.Mkdir(dir, 0o700))
		files, err := os.ReadDir(locked)
		require.NoError(t, err)
		for _, f := range files {
			require.NoError(t, os.Rename(filepath.Join(locked, f.Name()), filepath.Join(dir, f.Name())))
		}
		lock := filepath.Join(folder.StoreDir(dir), "LOCK")
		require.NoError(t, os.Remove(lock))
		require.NoError(t, os.WriteFile(lock, nil, 0o600))
	})
}

func TestCommandsSpareANodeWithHiddenLocks(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 1, "--consensus", "tendermint")
	nodeDir := folders[0]
	n := spawn(t, nodeDir)
	statusAbove(t, n, 1)
	hideLocks(t, n, nodeDir)

	saved := filepath.Join(t.TempDir(), "saved")
	mustRun(t, "backup", "--home", dir, "--out", saved)
	checkpoint := filepath.Join(saved, "node0", checkpointFile)
	out := filepath.Join(t.TempDir(), "out")
	for _, args := range [][]string{
		{"store", "checkpoint", "--home", nodeDir, "--out", out},
		{"store", "verify", "--home", nodeDir},
		{"store", "export", "--home", nodeDir, "--out", out},
		{"store", "rollback", "--home", nodeDir, "--height", "1"},
		{"store", "restore", "--home", nodeDir, "--from", checkpoint, "--replace", "--unsafe-allow-old"},
		{"reset", "--home", dir, "--yes"},
		{"node", "--home", nodeDir},
		{"up", "--data-dir", dir},
	} {
		mustFail(t, "without a visible lock", args...)
	}

	paid := send(t, dir, n, "alice", "bob", 7)
	require.NoError(t, n.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, n.cmd.Wait(), n.stderr)
	require.Equal(t, paid.Nonce+1, send(t, dir, spawn(t, nodeDir), "alice", "bob", 7).Nonce)
}

func TestCommandsSpareANodeThatHasNothingToWrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustRun(t, "init", "--out", dir, "--nodes", "1", "--full-nodes", "1", "--consensus", "leaderschedule",
		"--p2p-port", fmt.Sprint(testport.Reserve(t, 2)), "--http-port", fmt.Sprint(testport.Reserve(t, 2)))
	nodeDir := filepath.Join(dir, home.NodeName(1))
	n := spawn(t, nodeDir) // it gets no block, and has no guard
	statusAbove(t, n, 0)
	hideLocks(t, n, nodeDir)
	for range 2 { // the first could see a write of the node's start
		mustFail(t, "without a visible lock", "reset", "--home", dir, "--yes")
	}
}

func TestContainerIsToldFromItsCopy(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 1, "--deploy", Compose)
	url, composed := composeURL(home.Node{Dir: folders[0], Config: home.NodeConfig{Name: "node0"}})
	require.True(t, composed)
	n := spawn(t, folders[0], "--http", url, "--listen", home.Loopback("tcp", 0))
	statusAbove(t, n, 1)
	hideLocks(t, n, folders[0])

	copied := filepath.Join(t.TempDir(), "copy")
	whilePaused(t, n, func() {
		require.NoError(t, exec.CommandContext(t.Context(), "cp", "-Rp", dir, copied).Run())
		mustFail(t, "as a paused container does", "reset", "--home", dir, "--yes")
	})
	mustRun(t, "reset", "--home", copied, "--yes")
	mustFail(t, "without a visible lock", "reset", "--home", dir, "--yes")
}
