//go:build unix

package cli

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/home"
)

// moveKeyToVault returns the new directory of a validator's signer.
func moveKeyToVault(t *testing.T, nodeDir string) string {
	vault, err := os.MkdirTemp("", "signer") // the path of a socket must be short
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(vault) })
	require.NoError(t, os.Rename(filepath.Join(nodeDir, home.LeaderFile), filepath.Join(vault, home.LeaderFile)))
	require.NoError(t, os.Link(filepath.Join(nodeDir, home.GenesisFile), filepath.Join(vault, home.GenesisFile)))
	file := filepath.Join(nodeDir, home.ConfigFile)
	config, err := os.ReadFile(file)
	require.NoError(t, err)
	edited := strings.Replace(string(config), "{", `{"signer": "`+vault+`/signer.sock",`, 1)
	require.NoError(t, os.WriteFile(file, []byte(edited), 0o600))
	return vault
}

func startExclusiveSigner(t *testing.T, vault string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	out := newOutput()
	ended := make(chan int, 1)
	go func() {
		defer cancel()
		ended <- execute(ctx, []string{"signer", "--home", vault, "--exclusive"}, out, io.Discard)
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		require.Zero(t, <-ended)
	})
	t.Cleanup(stop)
	_, err := out.await(ctx, "signing with")
	require.NoError(t, err)
	return stop
}

func copyOfFolder(t *testing.T, dir string) string {
	copied := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, exec.Command("cp", "-Rp", dir, copied).Run())
	return copied
}

func TestExclusiveSignerRefusesCopies(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	t.Parallel()
	for _, protocol := range []string{"tendermint", "leaderschedule", "raft"} {
		if long.Runs(protocol, "tendermint") {
			t.Run(protocol, func(t *testing.T) { testExclusiveSigner(t, protocol) })
		}
	}
}

func testExclusiveSigner(t *testing.T, protocol string) {
	const refusal = "the signer refuses this store"
	_, folders := initFolders(t, 1, "--consensus", protocol)
	vault := moveKeyToVault(t, folders[0])
	stopSigner := startExclusiveSigner(t, vault)
	anyPorts := []string{"--http", "127.0.0.1:0", "--listen", home.Loopback("tcp", 0)}
	grows := func(n *spawned) *spawned {
		statusAbove(t, n, statusAbove(t, n, 0).Height+3)
		return n
	}
	run := func(dir string) *spawned { return grows(spawn(t, dir, anyPorts...)) }
	refused := func(dir string) { mustFail(t, refusal, append([]string{"node", "--home", dir}, anyPorts...)...) }
	kill := func(n *spawned) {
		require.NoError(t, n.cmd.Process.Kill())
		require.Error(t, n.cmd.Wait())
	}

	unused := copyOfFolder(t, folders[0])
	kill(run(folders[0]))
	older := copyOfFolder(t, folders[0])
	mustRun(t, "store", "rollback", "--home", folders[0], "--height", "1")
	first := run(folders[0])
	stopSigner()
	startExclusiveSigner(t, vault)
	refused(unused)
	refused(older)
	grows(first)

	// The copy of a paused node lacks nothing, so it takes over.
	require.NoError(t, first.cmd.Process.Signal(syscall.SIGSTOP))
	_, err := syscall.Wait4(first.cmd.Process.Pid, nil, syscall.WUNTRACED, nil)
	require.NoError(t, err)
	moved := copyOfFolder(t, folders[0])
	second := run(moved)
	require.NoError(t, first.cmd.Process.Signal(syscall.SIGCONT))
	require.Error(t, first.cmd.Wait())
	require.Regexp(t, refusal+".*store restore", first.stderr.String())
	kill(grows(second))

	checkpoint := filepath.Join(t.TempDir(), "checkpoint")
	mustRun(t, "store", "checkpoint", "--home", older, "--out", checkpoint)
	mustRun(t, "store", "restore", "--home", older, "--from", checkpoint, "--replace", "--unsafe-allow-old", "--clock-skew", "1ms")
	run(older)
	refused(moved)
}

func TestExclusiveSignerAndCallersWithoutAStore(t *testing.T) {
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "tendermint")
	vault := moveKeyToVault(t, folders[0])
	startExclusiveSigner(t, vault)
	n, err := home.LoadNode(folders[0])
	require.NoError(t, err)
	ask := func(kind string) error { // as a node of v0.3.0 does
		_, err := sign.Domain{Kind: kind, Genesis: n.Genesis.Hash()}.SignContext(t.Context(), n.Keys.Leader, nil)
		return err
	}
	require.NoError(t, ask("tendermint"))
	statusAbove(t, spawn(t, folders[0]), 1)
	require.ErrorContains(t, ask("tendermint"), "--exclusive=false")
	require.NoError(t, ask("kvledger/owner"))
	require.NoError(t, ask("kvledger/heartbeat"))
	require.ErrorContains(t, ask("kvledger/tx"), "does not sign")
	mustFail(t, "another signer", "signer", "--home", vault, "--exclusive", "--socket", filepath.Join(vault, "other.sock"))
}
