//go:build wide

package upgrade

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

// vote has three of the four validators vote for the height of the next version.
func (w *network) vote(wallet string, height uint64) error {
	for _, validator := range w.nodes[:3] {
		line := fmt.Sprintf("tx upgrade --from alice --validator %s --height %d --wait --timeout %v --node %s --home", validator.name, height, giveUpAfter, w.nodes[0].url())
		if out, err := command(w.t, wallet, append(strings.Fields(line), w.dir)...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
	}
	return nil
}

// voteForSoon returns the height of the upgrade. On a busy machine the chain may overtake the votes.
func (w *network) voteForSoon(wallet string) uint64 {
	for blocks := uint64(40); ; blocks *= 2 {
		height := w.status(w.nodes[0]).Height + blocks
		err := w.vote(wallet, height)
		if err == nil {
			return height
		}
		require.ErrorContains(w.t, err, "the upgrade height is")
	}
}

// awaitUpgrade waits until all nodes have passed the height of an upgrade.
func (w *network) awaitUpgrade(height uint64) {
	for w.status(w.nodes[0]).Height <= height {
		w.awaitHeight(w.status(w.nodes[0]).Height + 10)
	}
}

// The release's nodes and wallet vote for version 1. Afterwards two of the four validators retire and
// stop, which would halt the chain if their delegator's weight stayed.
func TestSynodVotesAndValidatorsRetire(t *testing.T) {
	needPrograms(t)
	before, after := released(synod), current(synod)
	w := networkAt(t, newSite(t), "tendermint")
	n := w.nodes[0]
	w.init(before, "--consensus", w.protocol, "--epoch-slots", "5", "--app-version", "0")
	w.start(before, w.nodes...)
	w.transact(before, n, "bond --from carol --to node3 --amount 5000000")

	// The height is far away at first, so that the nodes change their program one by one on a running chain.
	require.NoError(t, w.vote(before, 1_000_000))
	require.Contains(t, getJSON[api.Value](n, "/query/@version").Value, "1000000")
	old := w.chain(n)
	for _, next := range w.nodes {
		stop(syscall.SIGTERM, next)
		w.start(after, next)
		w.transact(after, n, "send --from bob --to carol --amount 1")
	}
	w.awaitUpgrade(w.voteForSoon(before))
	w.requirePrefix(n, old)

	for len(w.nodes) > 2 {
		leaving := w.nodes[len(w.nodes)-1]
		w.transact(after, n, "retire --from alice --validator "+leaving.name)
		w.nodes = w.nodes[:len(w.nodes)-1]
		await(t, leaving.name+" has no seat", func() bool {
			return len(getJSON[api.Validators](n, "/validators").Validators) == len(w.nodes)
		})
		stop(syscall.SIGTERM, leaving)
		w.awaitHeight(w.status(n).Height + 5)
	}
	w.transact(after, n, "unbond --from carol --validator node3 --shares 1000000")
}
