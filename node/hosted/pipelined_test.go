package hosted_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simdisk"
)

// Five of seven validators remain, with pending blocks that commit to states below the last snapshot.
// The seventh has never run. It joins by state sync, on the machine of the one that has failed.
// A snapshot is K blocks back, so K must be small for the pipeline to reach below it.
func TestValidatorVotesOnPendingBlocksAfterStateSync(t *testing.T) {
	simulate(t, "snowman", func(c *cluster) {
		c.slots(50*time.Millisecond, 1000)
		for i := validators; i < 7; i++ {
			public := key(i).Public()
			c.genesis.Keys = append(c.genesis.Keys, public[:])
		}
		keys := []int{0, 1, 2, 3, 4, 5}
		c.tune = func(i int, cfg *config, h *hosted.Config) { cfg.K, cfg.SnapshotEvery, h.Key = 1, 1, key(keys[i]) }
		c.at[5].dial = []int{0, 1, 2, 3, 4}
		c.start(0, 1, 2, 3, 4, 5)
		c.reach(5, 0)
		c.crash(5)
		c.sleep(2 * time.Second)
		stalled := c.height(0)

		keys[5], c.at[5].disk, c.at[5].join = 6, simdisk.New(simdisk.Config{}), true
		c.engine = func(_ int, e *node.Engine) { e.Key = sign.PrivateKey{} } // see node.Join
		c.start(5)
		c.reach(stalled, 5)
		c.Equal(stalled-1, query(c, c.node(5).Chain().Base).BlockNo)
		c.reach(stalled+5, 0, 5)
	})
}
