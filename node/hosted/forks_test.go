package hosted_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/stm"
)

func TestTipFollowsTheForkChoice(t *testing.T) {
	simulate(t, "gasper", func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 64 }
		c.slots(time.Second, 1000)
		c.Start(3, 4)
		c.Reach(0, 3, 4)
		c.send(4, 0, coin.Transfer{To: address(9), Amount: 3}) // on a fork, and soon known only from its block
		c.send(3, 0, coin.Transfer{To: address(9), Amount: 4, Nonce: 1})
		c.Zero(c.lastFinal(3))
		c.Sleep(4 * time.Second) // until a vote has synced the store
		c.Crash(3, 4)
		c.Start(0, 1, 2)
		c.finalizeSame(3, 0)
		c.Greater(c.Height(0), c.lastFinal(0))
		c.Start(3)
		c.Await(0, "the orphaned transfers", func(tx *stm.Tx, n *replica) bool { return n.Selection(tx).State.Account(address(9)).Balance == 7 })
		c.Positive(nodetest.Query(c, c.Node(3).Rollbacks))

		height := c.Height(0)
		c.Crash(0)
		c.Start(0)
		c.Reach(height+1, 0)
		c.Zero(nodetest.Query(c, c.Node(0).Rollbacks), "a restart passes through old heads")
		_, err := c.lightClient(light.Config{Source: c.Node(0)}).Verify(c.Ctx, 0)
		c.NoError(err)
		c.Unblamed(0, 1, 2, 3)

		_, err = hosted.New(protocol(c.name), hosted.Config{Genesis: c.Genesis, Interval: time.Minute})
		c.ErrorContains(err, "a block in each slot of 1s")
	})
}

// K is less than the lag of finality here.
func TestForksWithValidatorChangesAndStateSync(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "gasper", func(c *cluster) {
		c.Tune = func(i int, cfg *config, h *hosted.Config) { h.Key, h.Standby, cfg.Retain = key(i), true, 32 }
		c.Start(0, 1, 2, 3)
		c.finalizeSame(12, 0)
		c.At[4].Join = true
		c.Start(4)
		c.Reach(13, 4)
		c.send(4, 4, coin.Transfer{Kind: coin.Bond, Amount: 5000})
		c.Await(4, "a block of the new validator", func(tx *stm.Tx, n *replica) bool { return n.Forged(tx) > 0 })
		height := c.Height(4)
		c.Crash(0, 1, 2, 3, 4)
		c.Start(1, 2, 4)
		c.finalizeSame(height+12, 1, 2, 4)
		c.Unblamed(1, 2, 4)
		c.Positive(nodetest.Query(c, c.Node(1).Chain().Base).BlockNo, "pruned")
		_, err := c.lightClient(light.Config{Source: c.Node(1)}).Verify(c.Ctx, 0)
		c.NoError(err)
	})
}

func TestRejoinNeedsFinalBlocksOfLaterSlots(t *testing.T) {
	long.SkipUnlessWide(t)
	simulate(t, "gasper", func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 64 }
		c.slots(time.Second, 1000)
		c.Start(0, 1, 2, 3)
		c.Reach(4, 3)
		c.Crash(3)
		cfg := recovery.Config{Genesis: c.Genesis, Key: key(3), Stopped: env.Now(c.Ctx), ClockSkew: time.Millisecond, Protocol: protocol(c.name)}
		rejoin := func() error { return c.Rejoin(3, c.Checkpoint(0), cfg) }
		safe := chain.BlockNo(cfg.SafeSlot()) + 1
		c.Reach(safe, 0)
		c.ErrorIs(rejoin(), recovery.ErrTooOld)
		c.finalizeSame(safe, 0)
		c.Sleep(time.Second / 2)
		c.NoError(rejoin())
		c.Crash(2)
		c.Start(3)
		c.finalizeSame(c.Height(0), 0, 3)
		c.Empty(nodetest.Query(c, c.Node(0).Equivocations))
	})
}
