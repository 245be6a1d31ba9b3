package hosted_test

import (
	"io"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/hosted"
)

// Five of seven validators remain, with pending blocks that commit to states below the last snapshot.
// The seventh has never run. It joins by state sync, on the machine of the one that has failed.
// A snapshot is K blocks back, so K must be small for the pipeline to reach below it.
func TestValidatorVotesOnPendingBlocksAfterStateSync(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "snowman", func(c *cluster) {
		c.slots(50*time.Millisecond, 1000)
		for i := validators; i < 7; i++ {
			public := key(i).Public()
			c.Genesis.Keys = append(c.Genesis.Keys, public[:])
		}
		keys := []int{0, 1, 2, 3, 4, 5}
		c.Tune = func(i int, cfg *config, h *hosted.Config) { cfg.K, cfg.SnapshotEvery, h.Key = 1, 1, key(keys[i]) }
		c.At[5].Dial = []int{0, 1, 2, 3, 4}
		c.Start(0, 1, 2, 3, 4, 5)
		c.Reach(5, 0)
		c.Crash(5)
		c.Sleep(2 * time.Second)
		offered := func() chain.BlockNo {
			s, err := c.Node(0).Chain().OpenSnapshot(c.Ctx, 0)
			c.Must(err)
			c.Must(s.State.(io.Closer).Close())
			return s.After.Header.BlockNo()
		}
		for try := 0; offered()+1 < c.Height(0); try++ {
			c.Less(try, 20, "the last snapshot was always skipped, as it is while another is being written")
			c.Start(5)
			c.Reach(c.Height(0)+8, 0)
			c.Crash(5)
			c.Sleep(2 * time.Second)
		}
		stalled := c.Height(0)

		c.Wipe(5)
		keys[5], c.At[5].Join = 6, true
		c.BeforeStart = func(_ int, cfg *config) { cfg.Engine.Key = sign.PrivateKey{} } // see node.Join
		c.Start(5)
		c.Reach(stalled, 5)
		c.Equal(stalled-1, nodetest.Query(c, c.Node(5).Chain().Base).BlockNo)
		c.Reach(stalled+5, 0, 5)
	})
}
