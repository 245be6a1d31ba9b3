package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
)

func mustRun(t *testing.T, args ...string) string {
	t.Helper()
	status, stdout, stderr := isolated(t.Context(), args...)
	require.Equal(t, 0, status, stderr)
	return stdout
}

// mustFail interrupts a command that runs although it should be refused.
func mustFail(t *testing.T, want string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	status, _, stderr := isolated(ctx, args...)
	require.Equal(t, 1, status, want)
	require.Contains(t, stderr, want)
}

// initFolders makes a network on free ports and returns its directory and the nodes' folders.
func initFolders(t *testing.T, nodes int, more ...string) (dir string, folders []string) {
	dir, ports := t.TempDir(), testport.Reserve(t, 2*nodes)
	mustRun(t, append([]string{"init", "--out", dir, "--nodes", fmt.Sprint(nodes), "--slot", "100ms",
		"--p2p-port", fmt.Sprint(ports), "--http-port", fmt.Sprint(ports + nodes)}, more...)...)
	for i := range nodes {
		folders = append(folders, filepath.Join(dir, home.NodeName(i)))
	}
	return dir, folders
}

// unnamedFolders returns the folders of a network that names no protocol, as init could write it up to v0.8.0.
func unnamedFolders(t *testing.T, nodes int) []string {
	_, folders := initFolders(t, nodes)
	for _, dir := range folders {
		c, err := home.ReadConfig(dir)
		require.NoError(t, err)
		c.Consensus = ""
		text, err := json.Marshal(c)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, home.ConfigFile), text, 0o600))
	}
	return folders
}

func emptyStore(t *testing.T, nodeDir string) {
	require.NoError(t, os.RemoveAll(folder.StoreDir(nodeDir)))
	require.NoError(t, os.MkdirAll(filepath.Join(folder.StoreDir(nodeDir), "lost+found"), 0o700))
}

// asEarlierRelease removes the files that earlier releases did not write.
func asEarlierRelease(t *testing.T, nodeDir string) {
	require.NoError(t, os.Remove(folder.GuardFile(nodeDir)))
	require.NoError(t, os.RemoveAll(filepath.Join(nodeDir, "consensus")))
}

func statusAbove(t *testing.T, n *spawned, height uint64) api.Status {
	return waitFor(t, n.ready.HTTP, func(s api.Status) bool { return s.Height >= height })
}

func TestLostStoreIsRefused(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"leaderschedule", "tendermint", "raft", "jolteon"}[:long.N(long.Width(1, 3), 4)] {
		t.Run(protocol, func(t *testing.T) {
			dir, folders := initFolders(t, 1, "--consensus", protocol)
			nodeDir, older := folders[0], t.TempDir()
			mustRun(t, "up", "--data-dir", dir, "--until-block", "1")
			require.NoError(t, os.CopyFS(older, os.DirFS(folder.StoreDir(nodeDir))))
			mustRun(t, "up", "--data-dir", dir, "--until-block", "2")
			saved := filepath.Join(t.TempDir(), "checkpoint")
			mustRun(t, "store", "checkpoint", "--home", nodeDir, "--out", saved)
			require.Equal(t, mustRun(t, "store", "verify", "--home", nodeDir), mustRun(t, "store", "verify", "--from", saved))

			emptyStore(t, nodeDir)
			mustFail(t, "testnet store restore --home "+folder.ShellLine(nodeDir), "node", "--home", nodeDir, "--first-start")
			mustFail(t, "has run before", "up", "--data-dir", dir)
			require.NoError(t, os.CopyFS(folder.StoreDir(nodeDir), os.DirFS(older)))
			mustFail(t, "it is at generation", "node", "--home", nodeDir)
			mustFail(t, "aside first", "store", "restore", "--home", nodeDir, "--from", saved)

			require.NoError(t, os.RemoveAll(folder.StoreDir(nodeDir)))
			mustFail(t, "testnet store restore --home "+folder.ShellLine(nodeDir), "up", "--data-dir", dir)
			mustRun(t, "store", "restore", "--home", nodeDir, "--from", saved, "--unsafe-allow-old", "--clock-skew", "1ms")
			mustRun(t, "up", "--data-dir", dir, "--until-block", "5")
		})
	}
}

func TestEmptyStoreOfAnEarlierRelease(t *testing.T) {
	dir, folders := initFolders(t, 1)
	asEarlierRelease(t, folders[0])
	require.NoError(t, folder.CheckNotEmptied(folders[0], false))
	mustFail(t, "not a checkpoint", "store", "restore", "--home", folders[0], "--from", filepath.Join(dir, home.GenesisFile))
	require.NoError(t, os.Chtimes(filepath.Join(folders[0], home.GenesisFile), time.Time{}, time.Unix(1e9, 0)))
	for range 2 {
		mustFail(t, "--first-start", "node", "--home", folders[0])
	}
	mustRun(t, "up", "--data-dir", dir, "--until-block", "1", "--first-start")
}

func TestRestoreFromAnotherMember(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 3, "--consensus", "raft")
	nodes := []*spawned{spawn(t, folders[0]), spawn(t, folders[1]), spawn(t, folders[2])}
	statusAbove(t, nodes[2], 2)
	old, fresh := filepath.Join(dir, "old"), filepath.Join(dir, "fresh")
	restore := func(more ...string) []string {
		return append([]string{"store", "restore", "--home", folders[2], "--clock-skew", "1ms"}, more...)
	}
	mustRun(t, "store", "checkpoint", "--node", nodes[2].ready.HTTP, "--out", old)
	mustFail(t, "exists already", "store", "checkpoint", "--node", nodes[2].ready.HTTP, "--out", old)
	mustFail(t, "stop the node first", restore("--from", old)...)
	require.NoError(t, nodes[2].cmd.Process.Kill())
	require.Error(t, nodes[2].cmd.Wait())

	emptyStore(t, folders[2])
	mustFail(t, "older than the validator's last vote", restore("--from", old)...)
	mustFail(t, "restored from a checkpoint", "node", "--home", folders[2])
	statusAbove(t, nodes[0], statusAbove(t, nodes[0], 0).Height+30) // three seconds of slots
	mustRun(t, "store", "checkpoint", "--node", nodes[0].ready.HTTP, "--out", fresh)
	mustRun(t, restore("--from", fresh)...)

	emptyStore(t, folders[2])
	mustRun(t, restore("--node", nodes[0].ready.HTTP)...)
	nodes[2] = spawn(t, folders[2])
	require.NoError(t, nodes[0].cmd.Process.Kill())
	send(t, dir, nodes[2], "alice", "bob", 1) // needs the restored member's vote
}

func TestConsensusComesFromTheDirectory(t *testing.T) {
	t.Parallel()
	protocolOf := func(nodeDir string, args ...string) string {
		n := spawn(t, nodeDir, args...)
		defer n.end(t, syscall.SIGTERM)
		return statusAbove(t, n, 0).Consensus
	}
	dir, folders := initFolders(t, 1, "--consensus", "raft")
	mustFail(t, "runs raft", "node", "--home", folders[0], "--consensus", "leaderschedule")
	mustFail(t, "runs raft", "up", "--data-dir", dir, "--consensus", "tendermint")
	require.Equal(t, "raft", protocolOf(folders[0]))

	folders = unnamedFolders(t, 2)
	require.Equal(t, "tendermint", protocolOf(folders[0], "--consensus", "tendermint"))
	asEarlierRelease(t, folders[0])
	require.Equal(t, "tendermint", protocolOf(folders[0]), "from the store")
	require.Equal(t, "tendermint", protocolOf(folders[1]), "from the folder beside it")

	mustFail(t, `--consensus "paxos"`, "init", "--out", t.TempDir(), "--consensus", "paxos")
	mustFail(t, "raft with 65 nodes: the limit is 64", "init", "--out", t.TempDir(), "--consensus", "raft", "--nodes", "065")
}
