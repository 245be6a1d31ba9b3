//go:build wide

package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

// command runs the testnet program, with room for four transactions that wait for a nonce.
func command(ctx context.Context, args ...string) (string, error) {
	var out strings.Builder
	err := testnet.Run(ctx, withShortQueue(core.Spec()), args, &out, io.Discard)
	return out.String(), err
}

func withShortQueue[S, X any](l spec.Ledger[S, X]) spec.Ledger[S, X] {
	open := l.Open
	l.Open = func(ctx context.Context, n spec.Node) (node.Config[S, X], error) {
		c, err := open(ctx, n)
		c.Mempool.QueueMax = 4
		return c, err
	}
	return l
}

func mustRun(t *testing.T, args ...string) string {
	out, err := command(t.Context(), args...)
	require.NoError(t, err, args)
	return out
}

func composeNetwork(t *testing.T) (home, file string) {
	home = filepath.Join(t.TempDir(), "net")
	mustRun(t, "init", "--out", home, "--nodes", "2", "--deploy", "compose")
	return home, filepath.Join(home, "compose.yaml")
}

func TestAddNodeBesideAnEditedDeployment(t *testing.T) {
	for _, edited := range []string{"services:\n  node0:\n    build: .\n", "services: {{ nodes }}\n"} {
		home, file := composeNetwork(t)
		require.NoError(t, os.WriteFile(file, []byte(edited), 0o600))
		mustRun(t, "add-node", "--home", home)
		require.DirExists(t, filepath.Join(home, "node2"))
	}
}

func TestAddNodeExtendsADeployment(t *testing.T) {
	home, file := composeNetwork(t)
	mustRun(t, "add-node", "--home", home)
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(text), "node2:")
}

// runNode runs a network of one node on loopback until the test ends.
func runNode(t *testing.T, flags ...string) (home, url string) {
	home = filepath.Join(t.TempDir(), "net")
	mustRun(t, "init", "--out", home, "--nodes", "1", "--slot", "20ms", "--epoch-slots", "1000", "--consensus", "tendermint")
	return home, runFolder(t, filepath.Join(home, "node0"), flags...)
}

func runFolder(t *testing.T, dir string, flags ...string) (url string) {
	ended := make(chan error, 1)
	go func() {
		args := []string{"node", "--home", dir, "--http", "127.0.0.1:0", "--listen", "/ip4/127.0.0.1/tcp/0"}
		_, err := command(t.Context(), append(args, flags...)...)
		ended <- err
	}()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	var running struct{ HTTP string }
	require.Eventually(t, func() bool {
		raw, err := os.ReadFile(filepath.Join(dir, "endpoints.json"))
		return err == nil && json.Unmarshal(raw, &running) == nil
	}, time.Minute, 20*time.Millisecond)
	return running.HTTP
}

func awaitBlock(t *testing.T, url string, height int) {
	require.Eventually(t, func() bool {
		_, err := command(t.Context(), "block", fmt.Sprint(height), "--node", url)
		return err == nil
	}, 3*time.Minute, 200*time.Millisecond)
}

// A script may run a validator elsewhere than it has published, and dial the address that the node reports.
func TestNodeOnAnyPortReportsWhereItListens(t *testing.T) {
	dir := t.TempDir()
	genesis := t.TempDir()
	mustRun(t, "genesis", "prepare", "--home", dir, "--address", "/dns/a.example/tcp/7600")
	mustRun(t, "genesis", "assemble", "--consensus", "tendermint", "--out", genesis, filepath.Join(dir, "validator.json"))
	mustRun(t, "genesis", "install", "--home", dir, "--from", genesis)
	awaitBlock(t, runFolder(t, dir), 1)
	reported, err := os.ReadFile(filepath.Join(dir, "endpoints.json"))
	require.NoError(t, err)
	require.Contains(t, string(reported), "/ip4/127.0.0.1/")
}

// stageOfEarlyNonce sends transfers without the nonce before them, and shows the first over 256 blocks later.
func stageOfEarlyNonce(t *testing.T, transfers int) string {
	home, url := runNode(t)
	sent := make([]struct{ Hash string }, transfers)
	for i := range sent {
		signed := mustRun(t, "tx", "sign", "--home", home, "--from", "alice", "--to", "bob", "--amount", "1", "--nonce", fmt.Sprint(i+2))
		out := mustRun(t, "tx", "submit", strings.TrimSpace(signed), "--node", url, "--json")
		require.NoError(t, json.Unmarshal([]byte(out), &sent[i]))
	}
	var status struct{ Height int }
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, "status", "--node", url, "--json")), &status))
	awaitBlock(t, url, status.Height+300)
	return mustRun(t, "tx", "show", sent[0].Hash, "--node", url)
}

func TestEarlyNonceWaitsInAQueueWithRoom(t *testing.T) {
	t.Parallel()
	require.Contains(t, stageOfEarlyNonce(t, 2), "queued")
}

func TestEarlyNonceExpiresFromAFullQueue(t *testing.T) {
	t.Parallel()
	require.Contains(t, stageOfEarlyNonce(t, 4), "refused")
}
