package healing

import (
	"testing"
	"time"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// A stranded node keeps asking its peers for their oldest blocks. That must not end its state sync.
func TestSlowCatchUpNeedsOneAttempt(t *testing.T) {
	simulateNamed(t, "tendermint", func(c *cluster) {
		c.Start(0, 1, 2, victim)
		c.Reach(2, victim)
		goal := c.Height(victim) + 8
		c.strand()
		c.Crash(1, 2) // so that the snapshot stays
		c.Must(c.Net.Throttle(c.Ctx, nodetest.ID(0), 300))
		c.Start(victim)
		c.Reach(2, victim)
		n := c.Node(victim)
		c.Zero(nodetest.Query(c, func(tx *stm.Tx) health.Condition {
			obstacle, failed := c.health[victim].Get(tx, health.Pruned)
			tx.Check(failed || n.Tip(tx).BlockNo > goal)
			return obstacle
		}))
	})
}

// The node begins a state sync while its last block still waits for the disk, and then goes on with that block.
func TestDiskStallsUntilPeersHavePruned(t *testing.T) {
	long.SkipUnlessWide(t)
	simulateNamed(t, "mysticeti", func(c *cluster) {
		c.start(c.All()...)
		advance(c, c.All()...)
		c.Must(c.At[victim].Disk.Pause(c.Ctx))
		left := c.status(0).Height
		c.await("pruning", func() bool { return c.status(0).Oldest > left+4 })
		c.Sleep(10 * time.Second)
		c.Must(c.At[victim].Disk.Resume(c.Ctx))
		advance(c, c.All()...)
	})
}
