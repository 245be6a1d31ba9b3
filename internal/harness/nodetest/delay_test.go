package nodetest_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// Every message takes five slots for a while.
func TestGasperNamesDelaysAndRegainsFinality(t *testing.T) {
	entry, err := builtin.Catalog().Lookup("gasper")
	require.NoError(t, err)
	const quick = 20 * time.Millisecond
	delay := quick
	setup := nodetest.Setup{Validators: 4, Engine: entry.Engine, Net: simnet.Config{Delay: func(*rand.Rand) time.Duration { return delay }}}
	open := nodetest.Fixed(config{Ledger: counter{}, K: 256, Mempool: mempool.Limits{CountMax: 16, HistoryMax: 16}})
	require.NoError(t, nodetest.Simulate(1, setup, open, func(c *cluster) {
		c.Start(c.All()...)
		awaitCondition(c, 0, "")
		delay = 5 * time.Second
		require.Contains(c, awaitCondition(c, 0, health.NoQuorum).Cause, "messages to 3 validators take 5s")
		c.Sleep(time.Duration(long.N(10, 300)) * time.Second)

		delay = quick
		height := c.Height(0)
		for _, i := range c.All() {
			c.Await(i, "finality", func(tx *stm.Tx, n *node.Node[int, byte]) bool { return n.Finalized(tx).BlockNo > height })
			awaitCondition(c, i, "")
		}
	}))
}
