package hosted_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/stm"
)

const slowHeight = chain.BlockNo(5)

// slowDown gives each validator the time that it takes to execute any block of slowHeight.
func (c *cluster) slowDown(takes ...time.Duration) {
	c.Tune = func(i int, cfg *config, _ *hosted.Config) {
		cfg.Ledger = watched{cfg.Ledger.(coin.Ledger), func(b chain.Block) error {
			if b.Header.Tip().BlockNo != slowHeight {
				return nil
			}
			return env.Sleep(c.Ctx, takes[i])
		}}
	}
}

// reachSlowHeight slows down and starts the first validators. It returns when slowHeight begins.
func (c *cluster) reachSlowHeight(takes ...time.Duration) {
	c.slowDown(takes...)
	c.Start(c.All()[:len(takes)]...)
	c.Reach(slowHeight-1, 0)
}

// Under these protocols the two fast validators can end a round, but cannot decide alone.
func TestSlowBlockIsDecidedOnUnequalMachines(t *testing.T) {
	simulate(t, sample("jolteon", "jolteon modsmart smartbft"), func(c *cluster) {
		c.reachSlowHeight(time.Minute, time.Minute, 4*time.Minute, 4*time.Minute)
		c.Timeout = 25 * time.Minute
		c.Reach(slowHeight, 0)
	})
}

func TestStallNamesAShortTimeoutMax(t *testing.T) {
	simulate(t, "jolteon", func(c *cluster) {
		c.slowDown(time.Minute, time.Minute, time.Minute, time.Minute)
		slow := c.Tune
		c.Tune = func(i int, cfg *config, engine *hosted.Config) {
			slow(i, cfg, engine)
			engine.TimeoutMax = 10 * time.Second
		}
		c.Start(c.All()...)
		c.NoError(env.Sleep(c.Ctx, 3*time.Minute))
		stall := nodetest.Query(c, func(tx *stm.Tx) error { return c.Running(tx, 0).Health().Ready(tx) })
		c.ErrorContains(stall, "TimeoutMax (Pace.Max) limits a round to 10s")
	})
}

// Each turn of the absent validator costs a timeout.
func TestSlowBlockDoesNotSlowLaterHeights(t *testing.T) {
	simulate(t, "tendermint", func(c *cluster) {
		c.reachSlowHeight(time.Minute, time.Minute, time.Minute)
		c.Timeout = 10 * time.Minute
		c.Reach(slowHeight, 0, 1, 2)
		c.Timeout = time.Minute
		c.Reach(slowHeight+4, 0)
	})
}
