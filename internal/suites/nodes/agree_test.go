package nodes

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

var keyOf, nameOf = nodetest.Key, nodetest.ID

// agreeing makes the engine of a node.
type agreeing = func(hosted.Config) (*node.Engine, error)

// TestAgree: nodes agree on one chain without forks, go on while one is down and two are apart, and let it catch up.
func TestAgree(t *testing.T) {
	for name, agree := range map[string]agreeing{"tendermint": tendermintEngine, "raft": raftEngine} {
		t.Run(name, func(t *testing.T) {
			simulateSeeds(t, long.N(2, 200), 4, agree, func(c *cluster) {
				c.Start(0, 1, 2, 3)
				c.Agree(4, 0, 1, 2, 3)
				c.submit(1, 1, 0, 1)
				for i := range c.At {
					c.Await(i, "the payment", func(tx *stm.Tx, n *core.Node) bool {
						return n.Selection(tx).State.Account(nodetest.Address(1)).Next == 1
					})
				}
				c.Stop(3)
				c.Agree(12, 0, 1, 2)
				c.Start(3)
				c.Agree(16, 0, 1, 2, 3)
				c.Stop(0, 1, 2, 3)
				c.Less(env.Since(c.Ctx, c.Genesis.Start), time.Minute)
			})
		})
	}
}

// TestAway: a member comes back after more blocks than Raft's log keeps, when nobody has a message for it any more, and gets them from the others' chains. Those that the log
// has too are appended once.
func TestAway(t *testing.T) {
	simulateSeeds(t, long.N(4, 100), 4, func(c hosted.Config) (*node.Engine, error) {
		c.Recent = 10
		return raftEngine(c)
	}, func(c *cluster) {
		for _, m := range c.At { // disks which take their time, so that two tasks that append the same block would meet
			m.Disk = simdisk.New(simdisk.Config{WriteTime: 5 * time.Millisecond})
		}
		for _, x := range []struct {
			number chain.BlockNo
			who    []int
		}{{3, []int{0, 1, 2, 3}}, {24, []int{0, 1, 2}}, {27, []int{0, 1, 2, 3}}} {
			c.Start(x.who...)
			c.Agree(x.number, x.who...)
			c.Stop(x.who...)
			c.Crash(c.All()...)
		}
	})
}
