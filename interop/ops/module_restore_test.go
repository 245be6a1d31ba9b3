//go:build linux

package ops

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestModulePaysAcrossARestore(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	const lost, restored = "127.0.0.1:7700", "127.0.0.1:7701"
	synod, dir := program("synod"), installModule(t)
	serve := func(home, address string) {
		start(t, synod, "node", "--home", home, "--http", address, "--listen", "/ip4/127.0.0.1/tcp/0")
		eventually(t, func(c *assert.CollectT) {
			require.Positive(c, get[struct{ Final int }](c, "http://%s/status", address).Final)
		})
	}
	original, saved := filepath.Join(dir, "net/node0"), filepath.Join(dir, "saved")
	run(t, synod, "init", "--out", filepath.Dir(original), "--nodes", "1", "--slot", "100ms")
	serve(original, lost)
	run(t, synod, "backup", "--home", original, "--out", saved)
	run(t, synod, "store", "restore", "--home", saved, "--from", filepath.Join(saved, "checkpoint"), "--unsafe-allow-old", "--era", "1")
	serve(saved, restored)
	run(t, "node", filepath.Join(dir, "restore.mjs"), "http://"+lost, "http://"+restored, string(read(t, filepath.Join(dir, "net/accounts/alice.key"))))
}
