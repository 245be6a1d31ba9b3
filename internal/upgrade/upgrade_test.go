package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
)

// A network stored by the release opens with its blocks, stake and pending transfers, and continues.
// Half of its nodes are killed and half are stopped. With -long, it also ends in each way alone.
func TestStoredNetwork(t *testing.T) {
	r, ledgers := needRelease(t), "plain"
	if r.staking {
		ledgers += " staking"
	}
	forEach(t, r.protocols, func(t *testing.T, protocol string) {
		forEach(t, ledgers, func(t *testing.T, ledger string) {
			forEach(t, []string{"mixed", "mixed stopped killed"}[long.N(0, 1)], func(t *testing.T, ending string) {
				testStoredNetwork(t, protocol, ledger == "staking", map[string]int{"mixed": size / 2, "killed": size}[ending])
			})
		})
	})
}

func testStoredNetwork(t *testing.T, protocol string, staking bool, killed int) {
	w := newNetwork(t, protocol, staking)
	l := newLoad(w)
	w.start(released(testnet), w.nodes...)
	if staking {
		w.bond()
	}
	l.advance(12) // so that a short fork replaces none of the first 8
	await(t, "the bond counts", func() bool { return !staking || w.bonded(w.nodes[0]) })
	l.settle()
	w.awaitFinality()
	stored := w.chain(w.nodes[0])[:8]
	l.advance(4) // leaves transfers pending
	stop(syscall.SIGKILL, w.nodes[:killed]...)
	stop(syscall.SIGTERM, w.nodes[killed:]...)

	// Each node first opens alone, so that it cannot fetch from a peer what it failed to read.
	for _, n := range w.nodes {
		w.start(current(testnet), n)
		w.requirePrefix(n, stored)
		w.requireRules(n)
		stop(syscall.SIGTERM, n)
	}
	w.start(current(testnet), w.nodes...)
	l.advance(5)
	l.settle()
	w.awaitFinality()
	w.requirePrefix(w.nodes[0], stored)
	l.requireIndexed(w.nodes[0])
	l.requireIndexed(w.nodes[size-1])
	require.True(t, !staking || w.bonded(w.nodes[0]), "the bond is lost")
}

// requireIndexed looks up every accepted transfer. A node indexes the blocks of the first two releases
// in the background.
func (l *load) requireIndexed(n *server) {
	l.t.Helper()
	client, err := api.NewClient(n.url())
	require.NoError(l.t, err)
	defer client.Close()
	for _, id := range l.accepted {
		await(l.t, fmt.Sprintf("%s finds the block of %v", n.name, id), func() bool {
			tx, err := client.Tx(l.t.Context(), id)
			return err == nil && tx.Block != nil
		})
	}
}

// requireRules checks that a node has kept version 1 of the rules, if the release began with that.
func (w *network) requireRules(n *server) {
	w.t.Helper()
	if slices.Contains(strings.Fields(releases[*commit].versionedRules), w.protocol) {
		await(w.t, n.name+" runs version 1 of the rules", func() bool { return w.status(n).Rules == 1 })
	}
}

func (w *network) requirePrefix(n *server, want []api.Block) {
	w.t.Helper()
	got := w.chain(n)
	got = got[:min(len(got), len(want))]
	for i, b := range got { // today's blocks and transfers may have more keys
		if want[i].Time.IsZero() || b.Time.IsZero() { // one of the two nodes runs the release
			got[i].Time = want[i].Time
			got[i].Events = want[i].Events
		}
		for j, transfer := range b.Transfers[:min(len(b.Transfers), len(want[i].Transfers))] {
			maps.DeleteFunc(transfer.Fields, func(key string, _ json.RawMessage) bool { return want[i].Transfers[j].Fields[key] == nil })
		}
	}
	require.Equal(w.t, want, got, "blocks of %s", n.name)
}

// A quorum is three of the four nodes. So finality with two of each version, or with one node down,
// shows that old and new nodes vote together.
func TestRollingUpgrade(t *testing.T) {
	r := needRelease(t)
	forEach(t, r.shapes, func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol, r.staking)
		l := newLoad(w)
		w.start(released(testnet), w.nodes...)
		l.advance(5)
		for i, n := range w.nodes {
			stop(syscall.SIGTERM, n)
			l.advance(4)
			w.start(current(testnet), n)
			l.advance(4)
			w.requireRules(n)
			if r.batches && i == 1 { // two nodes of each version
				l.bursts()
			}
			l.settle()
			if r.staking && i == 0 { // the weights change while the versions are mixed
				w.bond()
			}
			w.awaitFinality()
		}
		stop(syscall.SIGTERM, w.nodes...)
	})
}
