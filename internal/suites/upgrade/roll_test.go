//go:build wide

package upgrade

import (
	"encoding/json"
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testport"
)

// A program that has left every choice to the release's defaults keeps them.
func TestLedgerRollsAndReplays(t *testing.T) {
	needPrograms(t)
	w := networkAt(t, newSite(t), "")
	w.init(released(nameRegistry))
	w.rollAndReplay(nameRegistry, "register --from alice --name step%d")
}

// Under Gasper the release gives this program a variant, whose name its folders record.
func TestSynodRollsAndReplays(t *testing.T) {
	needPrograms(t)
	forEach(t, "tendermint gasper", func(t *testing.T, protocol string) {
		w := networkAt(t, newSite(t), protocol)
		w.init(released(synod), "--consensus", protocol)
		w.rollAndReplay(synod, "send --from alice --to bob --amount 1%d")
	})
}

// rollAndReplay starts the release's nodes, and upgrades one after the other. Each then takes a transaction
// from the release's client, which all must execute alike. The format of that command takes the step's number.
func (w *network) rollAndReplay(program, format string) {
	w.start(released(program), w.nodes...)
	w.include(released(program), w.nodes[0], fmt.Sprintf(format, 0))
	for i, n := range w.nodes {
		stop(syscall.SIGTERM, n)
		w.start(current(program), n)
		w.include(released(program), n, fmt.Sprintf(format, i+1))
	}
	w.include(current(program), w.nodes[0], fmt.Sprintf(format, size+1))
	w.awaitFinality()
	w.replayOnNewNode(current(program))
	stop(syscall.SIGTERM, w.nodes...)
}

// include is transact without the wait for finality, which under round-robin leaders takes too long.
func (w *network) include(binary string, via *server, line string) {
	w.t.Helper()
	var tx api.Tx
	out := w.ask(binary, via, "tx %s --wait --json --timeout %v", line, giveUpAfter)
	require.NoError(w.t, json.Unmarshal([]byte(out), &tx), out)
	for _, n := range w.nodes {
		w.awaitIndexed(n, tx.Hash)
	}
}

// replayOnNewNode adds a node with an empty store, which must execute the chain from its first block.
func (w *network) replayOnNewNode(binary string) {
	port := testport.Reserve(w.t, 2)
	added := newServer(w.t, fmt.Sprint("node", len(w.nodes)), port+1)
	run(w.t, binary, "add-node", "--home", w.dir, "--listen", fmt.Sprint("/ip4/127.0.0.1/tcp/", port), "--http", added.address)
	height := w.status(w.nodes[0]).Height
	w.start(binary, added) // release.nodeFlags forbid it to take a snapshot
	await(w.t, "the new node has the first node's block", func() bool {
		got, want := w.chain(added), w.chain(w.nodes[0])
		return uint64(min(len(got), len(want))) >= height && got[height-1].Hash == want[height-1].Hash
	})
	w.awaitRules(w.status(w.nodes[0]).Rules, added)
	stop(syscall.SIGTERM, added)
}
