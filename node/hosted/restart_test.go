package hosted_test

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
)

// restore gives the stopped node i a new disk with a checkpoint, and returns the error of Rejoin.
func (c *cluster) restore(i int, checkpoint []byte, unsafe bool) error {
	p := protocol(c.name)
	if isGadget(c.name) {
		p = grandpa.Protocol()
	}
	cfg := recovery.Config{Genesis: c.Genesis, Key: key(i), Protocol: p, Stopped: env.Now(c.Ctx), ClockSkew: 1, Unsafe: unsafe}
	if unsafe {
		cfg.Era = 1
	}
	return c.Rejoin(i, checkpoint, cfg)
}

func TestFinalityResumesFromOneCheckpoint(t *testing.T) {
	simulate(t, "gasper "+sample("grandpa-leaderschedule", gadgets), func(c *cluster) {
		c.Tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 64 }
		c.slots(time.Second, 1000)
		c.Start(0, 1, 2, 3)
		c.finalizeSame(11, 0) // the second certificate of Gasper; the first was signed after this block
		c.Sleep(time.Second / 2)
		saved, height := c.Checkpoint(0), c.Height(0)
		c.Crash(0, 1, 2, 3)
		for i := range validators {
			c.NoError(c.restore(i, saved, true))
		}
		c.Start(0, 1) // no quorum: a restart must keep what the restore has written
		c.Sleep(2 * time.Second)
		c.Crash(0, 1)
		c.Start(1, 2, 3, 4) // 4 catches up, and relays old certificates
		c.finalizeSame(height+1, 1, 2, 3)
		c.Unblamed(1, 2, 3)
		c.Empty(nodetest.Query(c, c.Node(1).Equivocations))
	})
}

func TestLogRestartsFromOneCheckpoint(t *testing.T) {
	simulate(t, sample("zab", "zab kraft raft"), func(c *cluster) {
		c.Start(0, 1, 2)
		c.Reach(6, 0) // past a snapshot of the log
		saved, height := c.Checkpoint(0), c.Height(0)
		c.Reach(height+1, 1)
		c.Crash(0, 1, 2)
		c.Error(c.restore(1, saved, false))
		for i := range validators {
			c.NoError(c.restore(i, saved, true))
		}
		c.NoError(c.restore(4, saved, false), "a standby key has never voted")
		c.Start(1, 2, 3, 4)
		c.finalizeSame(height+2, 1, 2, 3, 4)
		c.Unblamed(1, 2, 3)
	})
}

func TestLogRestartsFromAFullNodesCheckpoint(t *testing.T) {
	simulate(t, "raft", func(c *cluster) {
		c.Start(0, 1, 2, 4)
		c.Reach(6, 4)
		saved, height := c.Checkpoint(4), c.Height(4)
		c.Crash(0, 1, 2, 4)
		for i := range validators {
			c.NoError(c.restore(i, saved, true))
		}
		c.Start(1, 2, 3)
		c.finalizeSame(height+2, 1, 2, 3)
	})
}
