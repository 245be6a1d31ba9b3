//go:build wide

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

const nameRegistry = "names" // examples/names, a kvledger application

func TestLedgerCommands(t *testing.T) {
	needNewest(t)
	requireCommands(t, nameRegistry, "tx register")
}

// ask runs a client's command against a node.
func (w *network) ask(binary string, n *server, format string, args ...any) string {
	w.t.Helper()
	return run(w.t, binary, append(strings.Fields(fmt.Sprintf(format, args...)), "--home", w.dir, "--node", n.url())...)
}

// transact waits until a transaction has succeeded and is final on all nodes.
func (w *network) transact(binary string, n *server, line string) (tx api.Tx) {
	w.t.Helper()
	out := w.ask(binary, n, "tx %s --wait --json --timeout %v", line, giveUpAfter)
	require.NoError(w.t, json.Unmarshal([]byte(out), &tx), out)
	for _, n := range w.nodes {
		await(w.t, n.name+" has the block", func() bool { return w.status(n).Final >= tx.Block.Height })
	}
	return tx
}

// export returns the path and the content of a stopped node's state at a height.
func (w *network) export(binary string, n *server, height uint64) (string, []byte) {
	path := filepath.Join(w.t.TempDir(), "state")
	run(w.t, binary, "store", "export", "--home", filepath.Join(w.dir, n.name), "--height", fmt.Sprint(height), "--out", path)
	content, err := os.ReadFile(path)
	require.NoError(w.t, err)
	return path, content
}

// storedLedger is the first transaction of a registry, its entry, and the export after its block.
type storedLedger struct {
	First  api.Tx
	Lease  string
	Export []byte
}

func (w *network) storeLedger() storedLedger {
	binary, n := released(nameRegistry), w.nodes[size-1]
	w.init(binary, "--consensus", w.protocol)
	w.start(binary, w.nodes...)
	first := w.transact(binary, n, "register --from alice --name first --fee 3")
	await(w.t, "a state is saved", func() bool { return w.status(w.nodes[0]).Height > first.Block.Height+5 })
	lease := getJSON[api.Value](n, "/query/names/first").Value
	require.Contains(w.t, lease, "Owner")
	stop(syscall.SIGKILL, w.nodes[0])
	stop(syscall.SIGTERM, w.nodes[1:]...)
	_, export := w.export(binary, n, first.Block.Height)
	return storedLedger{first, lease, export}
}

// Half of a kvledger chain is upgraded, so each further block needs both versions to agree on its root.
// Clients use the nodes of the other version. Then a new chain starts from the release's export.
// On a recording, today's program takes both sides.
func TestLedgerRootsProofsAndExports(t *testing.T) {
	needRelease(t)
	before, after := oldest(nameRegistry), current(nameRegistry)
	forEach(t, "tendermint raft", func(t *testing.T, protocol string) {
		w, stored := writtenNetwork(t, protocol, (*network).storeLedger)
		first, lease := stored.First, stored.Lease
		upgraded, old := w.nodes[0], w.nodes[size-1]
		_, export := w.export(after, w.nodes[1], first.Block.Height)
		require.Equal(t, stored.Export, export)
		w.start(before, w.nodes[size/2:]...)
		w.start(after, w.nodes[:size/2]...)

		w.transact(after, old, "register --from bob --name second")
		last := w.transact(before, upgraded, "stake --from node0 --weight 2")
		for client, n := range map[string]*server{before: upgraded, after: old} {
			require.Contains(t, w.ask(client, n, "light --query names/first --height %d", first.Block.Height), lease)
			require.Contains(t, w.ask(client, n, "light --query names"), "second")
			require.Contains(t, w.ask(client, n, "light --tx %v", first.Hash), `registered ["first"]`)
		}
		stop(syscall.SIGTERM, w.nodes...)

		path, want := w.export(before, old, last.Block.Height)
		for _, n := range []*server{old, upgraded} {
			_, got := w.export(after, n, last.Block.Height)
			require.Equal(t, want, got, "the export of %s", n.name)
		}
		next := networkAt(t, newSite(t), protocol)
		next.init(after, "--consensus", protocol, "--state", path, "--keys-from", w.dir)
		next.start(after, next.nodes...)
		next.transact(after, next.nodes[0], "register --from alice --name third")
		require.Contains(t, next.ask(after, next.nodes[0], "light --query names/first"), lease)
	})
}
