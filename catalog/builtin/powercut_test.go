package builtin_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

type coinCluster = nodetest.Cluster[coin.State, coin.Transfer]

// The power fails when only one node has the block with a payment, and the next payment waits in that
// node's pool. After the restart the others are offered the second before they have the first.
func TestPaymentsReachNodesThatRestartBehind(t *testing.T) {
	for _, e := range builtin.Catalog() {
		if e.Traits.Forks || !long.Runs(e.Name, "raft") { // a longest chain may drop the block instead
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			setup := nodetest.Setup{Validators: 4, Engine: e.Engine, Net: simnet.Config{Latency: 20 * time.Millisecond, Jitter: 5 * time.Millisecond}}
			for seed := range uint64(long.N(2, 20)) {
				require.NoError(t, nodetest.Simulate(seed, setup, nodetest.OpenCoin, payAcrossAPowerCut))
			}
		})
	}
}

func payAcrossAPowerCut(c *coinCluster) {
	var err error
	c.Genesis.Ledger, err = coin.EncodeAllocations(nodetest.Funds(1, 1000))
	c.Must(err)
	pay := func(node int, nonce uint64) {
		c.Submit(node, coin.Sign(nodetest.Key(0), c.Genesis.Hash(), coin.Transfer{To: coin.Address{1}, Amount: 1, Fee: 1, Nonce: nonce}).Bytes())
	}
	paid := func(tx *stm.Tx, node int) uint64 {
		return c.Running(tx, node).Selection(tx).State.Account(nodetest.Address(0)).Next
	}
	awaitFirst := func(payments uint64) int {
		first := func(tx *stm.Tx) int {
			return slices.IndexFunc(c.All(), func(node int) bool { return paid(tx, node) >= payments })
		}
		c.Within(c.Timeout, "a payment", func(tx *stm.Tx) bool { return first(tx) >= 0 }, c.All()...)
		return nodetest.Query(c, first)
	}
	awaitAll := func(payments uint64) {
		for _, node := range c.All() {
			c.Within(c.Timeout, "a payment", func(tx *stm.Tx) bool { return paid(tx, node) >= payments }, node)
		}
	}
	c.Start(c.All()...)
	c.Reach(0, c.All()...)
	pay(0, 0)
	leader := awaitFirst(1)
	awaitAll(1)

	pay(leader, 1) // any other node would keep it in its journal, and relay it after the restart
	ahead := awaitFirst(2)
	c.Crash(c.Except(ahead)...)
	c.Sleep(time.Millisecond)
	pay(ahead, 2)
	c.Crash(ahead)

	c.Start(c.All()...)
	awaitAll(2)
	for _, node := range c.All() {
		c.Within(time.Second, "the last payment, in the pool or the chain", func(tx *stm.Tx) bool {
			return c.Running(tx, node).Pool().Snapshot(tx).State.Account(nodetest.Address(0)).Next == 3
		}, node)
	}
}
