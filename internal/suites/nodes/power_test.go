package nodes

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/sim/simdisk"
)

// TestPowerLoss: a block that some node has shown as selected stays decided when the power fails everywhere, although no node has synced it by itself.
func TestPowerLoss(t *testing.T) {
	for name, agree := range map[string]agreeing{"tendermint": tendermintEngine, "raft": raftEngine} {
		t.Run(name, func(t *testing.T) {
			simulateSeeds(t, long.N(10, 1000), 4, agree, func(c *cluster) {
				for _, m := range c.At {
					m.Disk = simdisk.New(simdisk.Config{WriteTime: time.Millisecond, SyncTime: 30 * time.Millisecond, Jitter: 20 * time.Millisecond})
				}
				c.Start(0, 1, 2, 3)
				c.Agree(3, 0, 1, 2, 3)
				c.Sleep(time.Duration(env.Choose(c.Ctx, "until", 400)) * 5 * time.Millisecond)
				var shown chain.Tip
				for i := range c.At {
					if tip := c.Tip(i); tip.BlockNo > shown.BlockNo {
						shown = tip
					}
				}
				c.Crash(0, 1, 2, 3)
				c.Start(0, 1, 2, 3)
				c.Agree(shown.BlockNo+1, 0, 1, 2, 3)
				for i := range c.At {
					h, err := c.Node(i).Chain().At(c.Ctx, shown.BlockNo)
					c.NoError(err)
					c.Equal(shown, h.Tip())
				}
			})
		})
	}
}
