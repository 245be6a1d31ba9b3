package hosted_test

import (
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/store"
)

// disputedHeight follows a snapshot, which in turn follows the leader's last marker.
const disputedHeight = chain.BlockNo(10)

var errDisputed = errors.New("this release refuses the block")

// crashAtDisputedBlock stops three members when only the leader knows that a block is committed. From
// their next start on, the ledgers of the followers refuse it.
func crashAtDisputedBlock(c *cluster) (leader int, followers []int) {
	c.Genesis.Keys = c.Genesis.Keys[:3]
	c.Start(0, 1, 2)
	c.Reach(2, 0, 1, 2)
	for i := range 3 {
		if nodetest.Query(c, c.Node(i).Forged) > 0 {
			leader = i
		} else {
			followers = append(followers, i)
		}
	}
	c.Reach(disputedHeight, leader)
	disputed := c.Tip(leader).Point.Hash
	c.Crash(0, 1, 2)
	c.Tune = func(i int, cfg *config, _ *hosted.Config) {
		cfg.Ledger = watched{cfg.Ledger.(coin.Ledger), func(b chain.Block) error {
			if i != leader && b.Header.Hash() == disputed {
				return errDisputed
			}
			return nil
		}}
	}
	return leader, followers
}

func TestBlockAfterASnapshotIsNotSkipped(t *testing.T) {
	simulate(t, "raft zab kraft", func(c *cluster) {
		leader, followers := crashAtDisputedBlock(c)
		c.Start(followers...)
		for _, i := range followers {
			c.At[i].MayFail = true
		}
		c.Sleep(20 * time.Second)
		c.Start(leader)
		for _, i := range followers {
			c.ErrorIs(c.Ended(i), node.ErrDiverged)
			c.ErrorIs(c.Ended(i), errDisputed)
		}
		c.Crash(followers...)
		c.Tune = func(int, *config, *hosted.Config) {}
		c.Start(followers...)
		c.Reach(disputedHeight+2, 0, 1, 2)
	})
}

// The log of v0.1.0 may end with a block that no ledger accepts.
func TestStoreWithoutAMarkerSkipsARefusedBlock(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		_, followers := crashAtDisputedBlock(c)
		c.BeforeStart = func(_ int, cfg *config) {
			var b store.Batch
			b.Delete([]byte("order/raft/marked"))
			ticket, err := cfg.Store.Apply(c.Ctx, &b, store.Durable)
			c.NoError(err)
			c.NoError(ticket.Wait(c.Ctx))
		}
		c.Start(followers...)
		c.Reach(disputedHeight+2, followers...)
	})
}
