//go:build wide

package upgrade

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

// The key empty_interval of config.json keeps its meaning, and blocks need nodes of both versions.
func TestSynodQuietChain(t *testing.T) {
	if !needRelease(t).quiet {
		t.Skip("this release has no --empty-interval")
	}
	w, blocks := writtenNetwork(t, "tendermint", func(w *network) []api.Block {
		w.init(released(synod), "--consensus", w.protocol, "--empty-interval", "3s")
		w.start(released(synod), w.nodes...)
		w.awaitHeight(2)
		blocks := w.chain(w.nodes[0])
		stop(syscall.SIGTERM, w.nodes...)
		return blocks
	})
	upgraded := w.nodes[0]
	w.start(current(synod), w.nodes[:size/2]...)
	w.requirePrefix(upgraded, blocks)
	require.Regexp(t, `(?m)^empty_interval\W+3s$`, run(t, current(synod), "settings", "--node", upgraded.url()))
	w.start(oldest(synod), w.nodes[size/2:]...)
	w.transact(current(synod), upgraded, "send --from bob --to carol --amount 1")
}

// A backup can take its network's place, and add-node then extends the deployment file that it has saved.
func TestSynodBackupWithDeploymentFile(t *testing.T) {
	if !needRelease(t).savesDeployments {
		t.Skip("this release leaves deployment files out of its backups")
	}
	const recordedDir = "/recorded/network" // replaces the absolute path in a Compose file
	savedNames := map[string]string{"compose": "compose.yaml.saved", "kubernetes": "kubernetes.yaml"}
	forEach(t, "compose kubernetes", func(t *testing.T, target string) {
		file := target + ".yaml"
		w, original := writtenNetwork(t, "tendermint", func(w *network) string {
			live := w.dir + ".live"
			run(t, released(synod), "init", "--out", live, "--nodes", "2", "--deploy", target, "--name", "saved")
			run(t, released(synod), "backup", "--home", live, "--out", w.dir)
			text, saved := readFile(t, live+"/"+file), w.path(savedNames[target])
			writeFile(t, saved, strings.ReplaceAll(readFile(t, saved), live, recordedDir))
			require.NoError(t, os.RemoveAll(live))
			return strings.ReplaceAll(text, live, recordedDir)
		})
		saved := w.path(savedNames[target])
		require.Equal(t, original, readFile(t, saved))
		require.NotContains(t, original, "node2")

		writeFile(t, saved, strings.ReplaceAll(original, recordedDir, w.dir))
		require.NoError(t, os.Rename(saved, w.path(file)))
		run(t, current(synod), "add-node", "--home", w.dir)
		extended, err := os.ReadFile(w.path(file))
		require.NoError(t, err)
		for _, node := range []string{"node0", "node1", "node2"} {
			require.Contains(t, string(extended), node)
		}
	})
}

var dashboardSecret = regexp.MustCompile(`dashboard http://127.0.0.1:\d+/(\w+)`)

// A directory of the command up goes on, and the link to its dashboard keeps its secret.
func TestSynodDashboardLink(t *testing.T) {
	if !needRelease(t).dashboardSecret {
		t.Skip("this release's dashboard has no secret")
	}
	up := func(w *network, binary string, flags ...string) []string {
		args := []string{"up", "--data-dir", w.dir, "--base-port", fmt.Sprint(w.port), "--dashboard-port", "0"}
		return nameSet(t, dashboardSecret, run(t, binary, append(args, flags...)...))
	}
	w, secret := writtenNetwork(t, "tendermint", func(w *network) []string {
		return up(w, released(synod), "--nodes", "1", "--slot", "200ms", "--until-block", "2")
	})
	require.Equal(t, secret, up(w, current(synod), "--until-block", "6"))
}
