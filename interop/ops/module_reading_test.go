//go:build linux

package ops

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestModuleAndCommandsReadViews(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	rentals, dir := buildProgram(t, "rentals"), installModule(t)
	home := filepath.Join(dir, "net")
	run(t, rentals, "init", "--out", home, "--nodes", "1", "--slot", "100ms")
	startNode(t, rentals, filepath.Join(home, "node0"))
	awaitFinal(t, firstNode, 1)
	run(t, "node", filepath.Join(dir, "reading.mjs"), firstNode, string(read(t, filepath.Join(home, "accounts/alice.key"))))

	const query = `@rented/{"Tenant":"alice"}`
	for _, command := range [][]string{{"query", query}, {"light", "--query", query}} {
		out := run(t, rentals, append(command, "--home", home, "--node", firstNode)...)
		require.Contains(t, string(out), "unix:1800000000000")
	}
}
