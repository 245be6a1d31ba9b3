package hosted_test

import (
	"testing"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
)

// A snapshot skips the decisions that would show the validator its own votes, so its peers must stop it.
func TestValidatorWithoutItsStoreReturnsBySignedSnapshotOnlyWithVoteFrom(t *testing.T) {
	simulateWords(t, "tendermint", quickLinks, func(c *wordCluster) {
		c.Start(0, 1, 2, 3)
		c.Reach(1, 0)
		c.Include(0, []byte("a"))
		c.prunePast(4, 0, 1, 2, 3)
		c.Crash(3)
		c.Wipe(3)
		c.Start(3)
		c.ErrorIs(c.Ended(3), node.ErrStoreLost)
		c.Crash(3)

		from := c.Height(0) + 3
		c.change = func(_ int, cfg *wordConfig, engine *hosted.Config) {
			engine.VoteFrom = uint64(from)
			c.NoError(node.RenewStore(c.Ctx, cfg.Store, 1))
		}
		c.Start(3)
		c.Reach(from, 3)
		c.has(3, "a")

		c.Crash(2) // from now on the quorum needs the validator that has returned
		c.Include(3, []byte("b"))
		c.has(0, "a", "b")
		c.Empty(nodetest.Query(c, c.Node(0).Equivocations))
		c.Unblamed(0, 1, 3)
	})
}
