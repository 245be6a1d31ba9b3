package hosted_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/hosted"
)

// A peer that has pruned, and that the archive has not configured, connects first.
func TestNewArchiveWaitsForItsConfiguredPeer(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "tendermint leaderschedule", func(c *cluster) {
		c.Tune = func(i int, cfg *config, _ *hosted.Config) {
			if i < validators {
				cfg.Retain = 8
			}
		}
		c.Start(0, 1, 2, 3, 5)
		c.Reach(18, 5)
		c.Stop(0, 5)
		c.At[0].Dial = []int{1, 2, 3, 4}
		c.At[4].Dial = []int{5}
		c.Start(4, 0)
		c.Sleep(10 * time.Second)
		c.Start(5)
		c.Reach(20, 4)
		_, err := c.Node(4).Chain().BlockAt(c.Ctx, 1)
		c.NoError(err)
	})
}
