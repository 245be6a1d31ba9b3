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

func TestModuleWatcherCreditsDepositsWhateverTheEvents(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	chain, dir := buildProgram(t, "misleading"), installModule(t)
	in := func(name string) string { return filepath.Join(dir, name) }
	script := func(args ...string) string {
		return strings.TrimSpace(string(run(t, "node", append([]string{in("deposits.mjs")}, args...)...)))
	}
	launch := []string{"init", "--nodes", "1", "--slot", "100ms"}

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
