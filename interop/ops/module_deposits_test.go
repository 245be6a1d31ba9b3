//go:build linux

package ops

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestModuleGuideShowsTheTestedWatcher(t *testing.T) {
	shown := "```js\n" + string(read(t, "testdata/client/watcher.mjs")) + "```\n"
	require.True(t, strings.Contains(string(read(t, "../../docs/guides/write-a-client.md")), shown), "copy watcher.mjs into the guide")
}

func TestModuleWatcherCreditsTheTransfersThroughFaults(t *testing.T) {
	run(t, "node", filepath.Join(installModule(t), "deposit-faults.mjs"))
}

func TestModuleWatcherCreditsDepositsWhateverTheEvents(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	chain, dir := buildProgram(t, "misleading"), installModule(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	script := func(args ...string) string {
		return strings.TrimSpace(string(run(t, "node", append([]string{in("deposits.mjs")}, args...)...)))
	}
	launch := []string{"init", "--nodes", "1", "--slot", "100ms", "--history"}

	balances := write(t, in("balances.csv"), 0o644, []byte(script("genesis")))
	run(t, chain, append(launch, "--out", in("first"), "--genesis-data", balances, "--weights", "200000000000")...)
	first := startNode(t, chain, in("first/node0"), "--retain-states", "10000")
	awaitFinal(t, firstNode, 1)
	height := script("first", firstNode, in("state"))
	first.stop(t)

	run(t, chain, "store", "export", "--home", in("first/node0"), "--height", height, "--out", in("exported"))
	run(t, chain, append(launch, "--out", in("second"), "--state", in("exported"))...)
	startNode(t, chain, in("second/node0"))
	awaitFinal(t, firstNode, 1)
	script("relaunched", firstNode, in("state"))
}

func TestModuleWatcherGoesOnAfterARestore(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	const restored = "127.0.0.1:7701"
	synod, dir := program("synod"), installModule(t)
	original, saved := filepath.Join(dir, "net/node0"), filepath.Join(dir, "saved")
	run(t, synod, "init", "--out", filepath.Dir(original), "--nodes", "1", "--slot", "100ms", "--history")
	startNode(t, synod, original, "--retain-states", "10000")
	awaitFinal(t, firstNode, 1)
	script := []string{filepath.Join(dir, "deposit-restore.mjs"), string(read(t, filepath.Join(dir, "net/accounts/alice.key"))), firstNode}
	run(t, "node", script...)

	run(t, synod, "backup", "--home", original, "--out", saved)
	run(t, synod, "store", "restore", "--home", saved, "--from", filepath.Join(saved, "checkpoint"), "--unsafe-allow-old", "--era", "1")
	startNode(t, synod, saved, "--http", restored, "--listen", "/ip4/127.0.0.1/tcp/0")
	awaitFinal(t, "http://"+restored, 1)
	run(t, "node", append(script, "http://"+restored)...)
}
