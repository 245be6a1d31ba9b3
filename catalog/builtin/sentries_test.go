package builtin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestTraitsSayWhichProtocolsWorkBehindSentries(t *testing.T) {
	for _, e := range builtin.Catalog() {
		if !long.Runs(e.Name, "tendermint", "raft") {
			continue
		}
		t.Run(e.Name, func(t *testing.T) {
			setup := nodetest.Setup{Validators: 4, FullNodes: 2, Engine: e.Engine, Net: simnet.Config{Latency: 10 * time.Millisecond}}
			require.NoError(t, nodetest.Simulate(1, setup, nodetest.Fixed(node.Config[string, string]{K: 100, Ledger: words{}}), func(c *wordCluster) {
				c.Topology(func(from, to int) bool { return to == 4+from%2 || min(from, to) == 4 })
				c.BeforeStart = func(_ int, cfg *node.Config[string, string]) {
					require.Equal(c, e.Traits.NeedsMemberLinks, cfg.Engine.NeedsMemberLinks)
				}
				c.Start(c.All()...)
				if e.Traits.NeedsMemberLinks {
					c.Sleep(20 * time.Second)
					require.Zero(c, c.Height(0))
					return
				}
				c.Agree(8, c.All()...)
				if e.FinalityLags() {
					c.Await(0, "finality", func(tx *stm.Tx, n *node.Node[string, string]) bool { return n.Finalized(tx).BlockNo > 0 })
				}
			}))
		})
	}
}
