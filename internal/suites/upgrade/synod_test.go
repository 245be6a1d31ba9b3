//go:build wide

package upgrade

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
	"github.com/synodkit/synod/internal/testnet/api"
)

const synod = "synod" // cmd/synod, a chain with staking

func TestSynodCommands(t *testing.T) {
	needNewest(t)
	requireCommands(t, synod, "keys encrypt")
}

// The program has its own defaults for some protocols, which its folders and stores depend on.
func TestSynodStores(t *testing.T) {
	needRelease(t)
	forEach(t, "tendermint gasper praos raft", func(t *testing.T, protocol string) {
		w, blocks := writtenNetwork(t, protocol, func(w *network) []api.Block {
			w.init(released(synod), "--consensus", protocol)
			w.start(released(synod), w.nodes...)
			w.awaitHeight(12) // so that a short fork replaces none of the first 4
			blocks := w.chain(w.nodes[0])[:4]
			stop(syscall.SIGKILL, w.nodes[:size/2]...)
			stop(syscall.SIGTERM, w.nodes[size/2:]...)
			return blocks
		})
		w.openAlone(current(synod), blocks)
	})
}

// A chain that was founded with version 1 of the ledger keeps a retirement, and blocks need nodes of both versions.
func TestSynodStakeVersion1(t *testing.T) {
	if needRelease(t).appVersion < 1 {
		t.Skip("this release has only version 0 of the ledger")
	}
	w, blocks := writtenNetwork(t, "tendermint", func(w *network) []api.Block {
		w.init(released(synod), "--consensus", w.protocol, "--epoch-slots", "5", "--app-version", "1")
		w.start(released(synod), w.nodes...)
		w.transact(released(synod), w.nodes[0], "retire --from alice --validator node3")
		await(w.t, "node3 has no seat", func() bool { return w.seats(w.nodes[0]) == size-1 })
		blocks := w.chain(w.nodes[0])
		w.awaitHeight(uint64(len(blocks)) + 2)
		stop(syscall.SIGKILL, w.nodes[:size/2]...)
		stop(syscall.SIGTERM, w.nodes[size/2:]...)
		return blocks
	})
	w.nodes = w.nodes[:size-1] // the retired one stays down
	upgraded := w.nodes[0]
	w.start(current(synod), upgraded)
	w.requirePrefix(upgraded, blocks)
	w.start(oldest(synod), w.nodes[1:]...)
	w.transact(current(synod), upgraded, "send --from bob --to carol --amount 1")
	require.Equal(t, size-1, w.seats(upgraded))
}

// A chain that has migrated to Rules 2 keeps them, and blocks need nodes of both versions.
func TestSynodRules2AfterMigration(t *testing.T) {
	if needRelease(t).appVersion < 2 {
		t.Skip("this release lacks version 2 of the ledger")
	}
	w, blocks := writtenNetwork(t, "tendermint", func(w *network) []api.Block {
		w.init(released(synod), "--consensus", w.protocol, "--epoch-slots", "5", "--app-version", "1")
		w.start(released(synod), w.nodes...)
		w.transact(released(synod), w.nodes[0], "bond --from carol --to node1 --amount 5000000")
		w.awaitUpgrade(w.voteForSoon(released(synod)))
		blocks := w.chain(w.nodes[0])
		w.awaitHeight(uint64(len(blocks)) + 2)
		stop(syscall.SIGKILL, w.nodes[:size/2]...)
		stop(syscall.SIGTERM, w.nodes[size/2:]...)
		return blocks
	})
	upgraded := w.nodes[0]
	w.start(current(synod), w.nodes[:size/2]...)
	w.requirePrefix(upgraded, blocks)
	w.start(oldest(synod), w.nodes[size/2:]...)
	w.transact(current(synod), upgraded, "unbond --from carol --validator node1 --shares 1000000")
	require.EqualValues(t, 2, getJSON[struct{ Rules int }](upgraded, "/ledger").Rules)
}

func (w *network) seats(n *server) int {
	return len(getJSON[api.Validators](n, "/validators").Validators)
}

func (w *network) awaitHeight(height uint64) {
	w.t.Helper()
	for _, n := range w.nodes {
		await(w.t, fmt.Sprintf("%s reaches block %d", n.name, height), func() bool { return w.status(n).Height >= height })
	}
}

const era = "7"

// storedStake describes a chain with a delegation, all of whose nodes were then restored.
type storedStake struct {
	Blocks      []api.Block
	Bond        api.Tx
	Delegations string
	Schemas     map[string][]string // by route
}

func schemasOf(n *server) map[string][]string {
	return map[string][]string{"/openapi.json": schemaOf(n, "/openapi.json"), "/ledger": schemaOf(n, "/ledger")}
}

func (w *network) restoreArgs(folder string) []string {
	return []string{"store", "restore", "--home", w.path(folder), "--from", w.path("checkpoint"), "--replace", "--unsafe-allow-old", "--era", era}
}

func (w *network) storeStake() (s storedStake) {
	binary, n := released(synod), w.nodes[0]
	w.init(binary, "--consensus", w.protocol, "--epoch-slots", "5")
	w.start(binary, w.nodes...)
	s.Bond = w.transact(binary, n, "bond --from carol --to node1 --amount 5000000")
	w.awaitHeight(s.Bond.Block.Height + 2)
	run(w.t, binary, "store", "checkpoint", "--node", n.url(), "--out", w.path("checkpoint"))
	stop(syscall.SIGTERM, w.nodes...)
	for _, n := range w.nodes {
		run(w.t, binary, w.restoreArgs(n.name)...)
	}
	w.start(binary, w.nodes...)
	last := w.transact(binary, n, "unbond --from carol --validator node1 --shares 1000000").Block.Height
	w.awaitHeight(last + 2)
	s.Blocks = w.chain(n)[:last]
	s.Delegations = getJSON[api.Value](n, "/query/staking.delegations").Value
	s.Schemas = schemasOf(n)
	stop(syscall.SIGKILL, n)
	stop(syscall.SIGTERM, w.nodes[1:]...)
	return s
}

// Half of the nodes are upgraded, so each further block needs both versions to sign for the same era
// and root. Clients use the nodes of the other version. On a recording, today's program takes both sides.
func TestSynodStakeAndEra(t *testing.T) {
	protocols := "tendermint jolteon"
	if needRelease(t).logEras {
		protocols += " raft"
	}
	before, after := oldest(synod), current(synod)
	forEach(t, protocols, func(t *testing.T, protocol string) {
		w, stored := writtenNetwork(t, protocol, (*network).storeStake)
		upgraded, old := w.nodes[0], w.nodes[size-1]
		recordingtest.Copy(t, w.path("node1"), w.path("copy"))
		out, err := command(t, after, w.restoreArgs("copy")...).CombinedOutput()
		require.Error(t, err, "the era can be used again")
		require.Contains(t, string(out), "era "+era)

		w.start(after, w.nodes[:size/2]...)
		w.requirePrefix(upgraded, stored.Blocks)
		w.requireRules(upgraded)
		require.Equal(t, stored.Delegations, getJSON[api.Value](upgraded, "/query/staking.delegations").Value)
		requireKept(t, "synod schema", flatten(stored.Schemas), flatten(schemasOf(upgraded)))
		w.start(before, w.nodes[size/2:]...)
		for client, n := range map[string]*server{before: upgraded, after: old} {
			var trust string
			if client == after { // a recording outlives the trust period
				trust = fmt.Sprint("--validators ", getJSON[api.Validators](n, "/validators").Hash)
			}
			w.transact(client, n, "unbond --from carol --validator node1 --shares 1000000")
			w.ask(client, n, "light --query staking.delegations %s", trust)
			w.ask(client, n, "light --tx %v %s", stored.Bond.Hash, trust)
		}
	})
}
