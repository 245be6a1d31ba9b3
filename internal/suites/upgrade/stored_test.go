//go:build wide

package upgrade

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
)

// A network stored by the release opens with its blocks, stake and pending transfers, and continues.
// Half of its nodes are killed and half are stopped. With -long, a live one also ends in each way alone.
func TestStoredNetwork(t *testing.T) {
	r, ledgers := needRelease(t), "plain"
	if r.staking {
		ledgers += " staking"
	}
	ways := "mixed"
	if long.On() && source.Live() {
		ways += " stopped killed"
	}
	forEach(t, r.protocols, func(t *testing.T, protocol string) {
		forEach(t, ledgers, func(t *testing.T, ledger string) {
			if ledger == "plain" { // a network with stake stores all that one without it does
				r.skipUnrecorded(t)
			}
			forEach(t, ways, func(t *testing.T, ending string) {
				testStoredNetwork(t, protocol, ledger == "staking", map[string]int{"mixed": size / 2, "killed": size}[ending])
			})
		})
	})
}

// storedNetwork is what the stores of a network must hold.
type storedNetwork struct {
	Blocks   []api.Block
	Nonces   [size]uint64
	Accepted []chain.Hash
}

func (w *network) store(staking bool, killed int) storedNetwork {
	w.initTestnet(staking)
	l := newLoad(w)
	w.start(released(testnet), w.nodes...)
	if staking {
		w.bond()
	}
	l.advance(12) // so that a short fork replaces none of the first 8
	await(w.t, "the bond counts", func() bool { return !staking || w.bonded(w.nodes[0]) })
	l.settle()
	w.awaitFinality()
	blocks := w.chain(w.nodes[0])[:8]
	l.advance(4) // leaves transfers pending
	stop(syscall.SIGKILL, w.nodes[:killed]...)
	stop(syscall.SIGTERM, w.nodes[killed:]...)
	return storedNetwork{blocks, l.nonces, l.accepted}
}

// openAlone starts one node at a time, so that it cannot fetch from a peer what it failed to read.
func (w *network) openAlone(binary string, blocks []api.Block) {
	for _, n := range w.nodes {
		w.start(binary, n)
		w.requirePrefix(n, blocks)
		w.requireRules(n)
		stop(syscall.SIGTERM, n)
	}
}

func testStoredNetwork(t *testing.T, protocol string, staking bool, killed int) {
	w, stored := writtenNetwork(t, protocol, func(w *network) storedNetwork { return w.store(staking, killed) })
	w.openAlone(current(testnet), stored.Blocks)
	if !continues(protocol, staking) {
		return
	}
	l := newLoad(w)
	l.nonces = stored.Nonces
	l.accepted = stored.Accepted
	w.start(current(testnet), w.nodes...)
	l.advance(5)
	l.settle()
	w.awaitFinality()
	w.requirePrefix(w.nodes[0], stored.Blocks)
	w.awaitIndexed(w.nodes[0], l.accepted...)
	w.awaitIndexed(w.nodes[size-1], l.accepted...)
	require.True(t, !staking || w.bonded(w.nodes[0]), "the bond is lost")
	if staking && listed(releases[*commit].outdatedRules, protocol) {
		l.switchRules(stored.Blocks)
	}
}

// continues reports whether a stored network also makes new blocks. Of the recordings, that is one for
// each shape and for each switch of rules, or all with -long, or none with -short.
func continues(protocol string, staking bool) bool {
	if testing.Short() && source.From != "" {
		return false
	}
	r := releases[*commit]
	return source.Live() || long.On() || staking == r.staking && listed(r.shapes+" "+r.outdatedRules, protocol)
}

// awaitIndexed waits until a node finds the block of each transaction. It indexes the blocks of the first
// two releases in the background.
func (w *network) awaitIndexed(n *server, ids ...chain.Hash) {
	w.t.Helper()
	client, err := api.NewClient(n.url())
	require.NoError(w.t, err)
	defer client.Close()
	for _, id := range ids {
		await(w.t, fmt.Sprintf("%s finds the block of %v", n.name, id), func() bool {
			tx, err := client.Tx(w.t.Context(), id)
			return err == nil && tx.Block != nil
		})
	}
}
