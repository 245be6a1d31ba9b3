package healing

import (
	"fmt"
	"testing"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

const victim = 3

// validatorsOf returns the size of a network that goes on without the victim. The full node follows them.
func validatorsOf(e catalog.Entry) int {
	n := victim + 1
	for e.Tolerates(n) == 0 {
		n++
	}
	return n
}

// network is validators and a full node, which all prune. Its methods fail the test.
type network interface {
	start(who ...int)
	kill(who ...int)
	// killWhileSyncing starts a node, and kills it in its state sync.
	killWhileSyncing(i int)
	wipe(i int)
	backUp(i int)
	// restore fills the empty store of a validator, after an attempt that is killed. With all it takes
	// the backup, and otherwise a new checkpoint of node 0.
	restore(i int, all bool)

	// status returns the zero value while a node starts.
	status(i int) status
	await(what string, holds func() bool)
	// check requires that running nodes agree on a final block, and that no key has signed twice.
	check(who ...int)
}

type status struct {
	Height, Final, Oldest, Forged uint64
	voting                        bool
}

// advance waits until nodes have finalized a block that none of them has yet.
func advance(n network, who ...int) {
	var height uint64
	for _, i := range who {
		n.await(fmt.Sprint("a block at node ", i), func() bool { return n.status(i).Height > 0 })
		height = max(height, n.status(i).Height)
	}
	for _, i := range who {
		n.await(fmt.Sprintf("a final block above %d at node %d", height, i), func() bool { return n.status(i).Final > height })
	}
	n.check(who...)
}

// requireVictim shows that the victim signs again: it makes a block, or a quorum needs it.
func requireVictim(n network, e catalog.Entry) {
	if e.Traits.Forks || e.Tolerates(validatorsOf(e)) != 1 {
		forged := n.status(victim).Forged
		n.await("a block by the victim", func() bool { return n.status(victim).Forged > forged })
	}
	if e.Tolerates(validatorsOf(e)) == 1 {
		n.await("the victim to vote", func() bool { return n.status(victim).voting })
		n.kill(2)
		advance(n, 0, 1, victim)
		n.start(2)
	}
	advance(n, 0, 1, 2, victim)
}

func returnAfterPruning(n network, e catalog.Entry, fullNode int) {
	n.kill(victim, fullNode)
	left := n.status(0).Height
	if e.Traits.Merges {
		left += 16 // its decisions hold the transactions too, and outlast the blocks
	}
	for i := range victim {
		n.await("pruning", func() bool { return n.status(i).Oldest > left+4 })
	}
	n.killWhileSyncing(victim)
	n.start(victim, fullNode)
	advance(n, 0, victim, fullNode)
	n.kill(fullNode)
	requireVictim(n, e)
}

func heal(n network, e catalog.Entry) {
	var all []int
	fullNode := validatorsOf(e)
	for i := range fullNode + 1 {
		all = append(all, i)
	}
	n.start(all...)
	advance(n, all...)

	returnAfterPruning(n, e, fullNode)

	// A lost disk.
	n.kill(victim)
	n.wipe(victim)
	n.restore(victim, false)
	n.start(victim)
	advance(n, 0, victim)
	n.kill(victim)
	n.start(victim)
	requireVictim(n, e)

	// A restore of all members. The full node has kept its store from before the backup.
	n.backUp(0)
	height := n.status(0).Height
	n.await("a block that the backup lacks", func() bool { return n.status(0).Height > height })
	n.kill(all[:fullNode]...)
	for i := range fullNode {
		n.wipe(i)
		n.restore(i, true)
	}
	n.start(0, 1)
	n.await("a start", func() bool { return n.status(1).Height > 0 })
	n.kill(1)
	n.start(all[1:]...)
	advance(n, all...)
	if e.Traits.Merges { // its rounds have leapt ahead
		returnAfterPruning(n, e, fullNode)
	}
}

func TestEveryProtocolHeals(t *testing.T) {
	long.SkipUnlessWide(t)
	for i, e := range builtin.Catalog() {
		if !long.Runs(e.Name, "tendermint", "raft") {
			continue
		}
		t.Run("simulated/"+e.Name, func(t *testing.T) {
			for seed := range uint64(long.N(1, 4)) {
				simulate(t, e, seed+uint64(i), func(c *cluster) { heal(c, e) })
			}
		})
	}
	if !long.On() {
		return
	}
	t.Run("processes", func(t *testing.T) {
		binary := buildTestnet(t)
		for _, e := range builtin.Catalog() {
			t.Run(e.Name, func(t *testing.T) { heal(newProcesses(t, binary, e), e) })
		}
	})
}
