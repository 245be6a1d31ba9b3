//go:build wide

package upgrade

import (
	"os"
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
	savedNames := map[string]string{"compose": "compose.yaml.saved", "kubernetes": "kubernetes.yaml"}
	forEach(t, "compose kubernetes", func(t *testing.T, target string) {
		file := target + ".yaml"
		w, original := writtenNetwork(t, "tendermint", func(w *network) string {
			live := w.dir + ".live"
			run(t, released(synod), "init", "--out", live, "--nodes", "2", "--deploy", target, "--name", "saved")
			run(t, released(synod), "backup", "--home", live, "--out", w.dir)
			text, err := os.ReadFile(live + "/" + file)
			require.NoError(t, err)
			require.NoError(t, os.RemoveAll(live))
			return string(text)
		})
		saved, err := os.ReadFile(w.path(savedNames[target]))
		require.NoError(t, err)
		require.Equal(t, original, string(saved))
		require.NotContains(t, original, "node2")

		require.NoError(t, os.Rename(w.path(savedNames[target]), w.path(file)))
		run(t, current(synod), "add-node", "--home", w.dir)
		extended, err := os.ReadFile(w.path(file))
		require.NoError(t, err)
		for _, node := range []string{"node0", "node1", "node2"} {
			require.Contains(t, string(extended), node)
		}
	})
}
