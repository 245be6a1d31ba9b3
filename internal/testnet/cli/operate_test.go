package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestBackupAndReset(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, folders := initFolders(t, 1)
	saved, n := filepath.Join(t.TempDir(), "saved"), spawn(t, folders[0], "--http", "127.0.0.1:0")
	before := statusAbove(t, n, 0)
	send(t, dir, n, "alice", "bob", 5)
	mustRun(t, "backup", "--home", dir, "--out", saved)
	mustFail(t, "exists already", "backup", "--home", dir, "--out", saved)
	mustFail(t, "stop all nodes first", "reset", "--home", dir, "--yes")
	n.end(t, syscall.SIGTERM)
	mustFail(t, "could sign twice", "reset", "--home", folders[0], "--yes")
	mustFail(t, "repeat it with --yes", "reset", "--home", dir)
	mustFail(t, home.GenesisFile, "reset", "--home", t.TempDir(), "--yes")

	mustRun(t, "reset", "--home", dir, "--yes")
	n = spawn(t, folders[0])
	after := statusAbove(t, n, 1)
	require.NotEqual(t, before.Genesis, after.Genesis)
	require.Equal(t, before.PeerID, after.PeerID)
	require.Contains(t, mustRun(t, "keys", "show", "bob", "--home", dir, "--node", n.ready.HTTP), " balance 1000000 ")
	n.end(t, syscall.SIGTERM)

	copied := filepath.Join(saved, "node0")
	mustFail(t, "store restore", "node", "--home", copied)
	mustRun(t, "store", "restore", "--home", copied, "--from", filepath.Join(copied, checkpointFile))
	require.Contains(t, mustRun(t, "keys", "show", "bob", "--home", saved, "--node", spawn(t, copied).ready.HTTP), " balance 1000005 ")
}

func TestNodeWithADataDirectory(t *testing.T) {
	dir, data := filepath.Join(t.TempDir(), "my net"), filepath.Join(t.TempDir(), "it's data")
	mustRun(t, "init", "--out", dir, "--nodes", "1", "--slot", "1h")
	nodeDir := filepath.Join(dir, "node0")
	n := spawn(t, nodeDir, "--data-dir", data, "--listen", home.Loopback("tcp", 0), "--http", "127.0.0.1:0")
	mustFail(t, "stop all nodes first", "reset", "--home", dir, "--yes")
	backup := func() string {
		return mustRun(t, "backup", "--home", dir, "--out", filepath.Join(t.TempDir(), "saved"))
	}
	require.Contains(t, backup(), " entries")
	n.end(t, syscall.SIGTERM)
	require.Contains(t, backup(), " entries")
	mustFail(t, "keeps its chain in "+data, "reset", "--home", dir, "--yes")

	emptyStore(t, data)
	quoted := fmt.Sprintf(`store restore --home '%s' --data-dir '%s/it'\''s data' --node`, nodeDir, filepath.Dir(data))
	mustFail(t, quoted, "node", "--home", nodeDir, "--data-dir", data)
	mustFail(t, "keeps its chain in "+data, "reset", "--home", dir, "--yes")
	require.NoError(t, os.RemoveAll(data))
	mustRun(t, "reset", "--home", dir, "--yes")
}

func TestNodeRunsFromMountedFiles(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	_, folders := initFolders(t, 2, "--consensus", "tendermint")
	mount, data := t.TempDir(), filepath.Join(t.TempDir(), "data")
	for _, file := range []string{home.GenesisFile, home.ConfigFile, home.LeaderFile, home.HostFile} {
		require.NoError(t, os.Chmod(filepath.Join(folders[1], file), 0o440))
		require.NoError(t, os.Symlink(filepath.Join(folders[1], file), filepath.Join(mount, file)))
	}
	require.NoError(t, os.Chmod(mount, 0o500))
	t.Cleanup(func() { _ = os.Chmod(mount, 0o700) })
	first := spawn(t, folders[0], "--pprof")
	get := func(n *spawned, path string) int {
		status, _ := request(t, "GET", n.ready.HTTP+path, "", "")
		return status
	}
	require.Equal(t, []int{200, 503, 200}, []int{get(first, "/health"), get(first, "/ready"), get(first, "/debug/pprof/heap")})

	byName := strings.Replace(first.ready.Address, "/ip4/127.0.0.1/", "/dns4/localhost/", 1)
	n := spawn(t, mount, "--data-dir", data, "--listen", home.Loopback("tcp", 0), "--peer", byName)
	waitFor(t, n.ready.HTTP, func(api.Status) bool { return get(n, "/ready") == 200 })
	require.Equal(t, 404, get(n, "/debug/pprof/heap"))
	_, text := request(t, "GET", n.ready.HTTP+"/peers", "", "")
	require.True(t, decoded[api.Peers](t, text).Peers[0].Connected)
	_, text = request(t, "GET", n.ready.HTTP+"/consensus", "", "")
	require.EqualValues(t, 2, decoded[api.Consensus](t, text).Quorum)

	_, text = request(t, "GET", n.ready.HTTP+"/openapi.json", "", "")
	paths := decoded[struct{ Paths map[string]json.RawMessage }](t, text).Paths
	require.Contains(t, string(paths["/account/{address}"]), `"next_nonce":{"format":"uint64","minimum":0,"type":"integer"}`)
	require.Contains(t, string(paths["/tx"]), `"requestBody"`)
	require.Equal(t, 200, get(n, "/"))

	n.end(t, syscall.SIGTERM)
	emptyStore(t, data)
	mustFail(t, "store restore --home "+mount+" --data-dir "+data, "node", "--home", mount, "--data-dir", data)
}

func TestPortsAreKeptOrFallBack(t *testing.T) {
	dir, folders := initFolders(t, 2)
	var configs [2]home.NodeConfig
	for i := range configs {
		var err error
		configs[i], err = home.ReadConfig(folders[i])
		require.NoError(t, err)
	}
	listen, web := configs[0].Ports()
	for _, port := range []int{listen, web} {
		taken, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		require.NoError(t, err)
		defer taken.Close()
	}
	var out bytes.Buffer
	require.NoError(t, Run(t.Context(), cointest.App(), []string{"--data-dir", dir, "--until-block", "2", "--dashboard-port", "0"}, &out, io.Discard))
	require.NotContains(t, out.String(), configs[0].HTTP)
	require.Contains(t, out.String(), "node1 http://"+configs[1].HTTP+"/status "+configs[1].Listen)
}

func TestGoLogVariablesApplyUnlessAFlagIsGiven(t *testing.T) {
	logged := func(args ...string) string {
		file := filepath.Join(t.TempDir(), "log")
		cmd := exec.Command(os.Args[0], append(args, "--nodes", "1", "--slot", "20ms", "--until-block", "2", "--base-port", "0")...)
		cmd.Env = append(os.Environ(), "GOLOG_LOG_LEVEL=info", "GOLOG_LOG_FMT=json", "GOLOG_FILE="+file)
		require.NoError(t, cmd.Run())
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
	require.Contains(t, logged(), `"node":"node0"`)
	require.Empty(t, logged("--log-level", "error"))
}

func TestUpRunsANodeThatWasAddedAfterPruning(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, _ := initFolders(t, 1, "--consensus", "raft", "--slot", "50ms", "--retain", "50", "--depth", "4", "--snapshot-every", "10")
	mustRun(t, "up", "--data-dir", dir, "--until-block", "70")
	mustRun(t, "add-node", "--home", dir)
	require.Equal(t, 2, decoded[summary](t, lastLine(mustRun(t, "up", "--data-dir", dir, "--for", "100ms", "--json"))).Nodes)
}
