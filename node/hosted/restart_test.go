package hosted_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/store"
)

// checkpoint returns a copy of the store of node i.
func (c *cluster) checkpoint(i int) []byte {
	var saved bytes.Buffer
	_, err := store.WriteCheckpoint(c.ctx, &saved, c.at[i].store)
	c.NoError(err)
	return saved.Bytes()
}

// restore gives the stopped node i a new disk with a checkpoint, and returns the error of Rejoin.
func (c *cluster) restore(i int, checkpoint []byte, unsafe bool) error {
	c.at[i].disk = simdisk.New(simdisk.Config{})
	defer c.crash(i)
	st, err := c.at[i].disk.Open(c.ctx)
	c.NoError(err)
	_, err = store.Restore(c.ctx, st, bytes.NewReader(checkpoint))
	c.NoError(err)
	p := protocol(c.name)
	if isGadget(c.name) {
		p = grandpa.Protocol()
	}
	return recovery.Rejoin(c.ctx, st, recovery.Config{
		Genesis: c.genesis, Key: key(i), Protocol: p, Stopped: env.Now(c.ctx), ClockSkew: 1, Unsafe: unsafe,
	})
}

func TestFinalityResumesFromOneCheckpoint(t *testing.T) {
	simulate(t, "gasper "+sample("grandpa-leaderschedule", gadgets), func(c *cluster) {
		c.tune = func(_ int, cfg *config, _ *hosted.Config) { cfg.K = 64 }
		c.slots(time.Second, 1000)
		c.start(0, 1, 2, 3)
		c.finalizeSame(11, 0) // the second certificate of Gasper; the first was signed after this block
		c.sleep(time.Second / 2)
		saved, height := c.checkpoint(0), c.height(0)
		c.crash(0, 1, 2, 3)
		for i := range validators {
			c.NoError(c.restore(i, saved, true))
		}
		c.start(0, 1) // no quorum: a restart must keep what the restore has written
		c.sleep(2 * time.Second)
		c.crash(0, 1)
		c.start(1, 2, 3, 4) // 4 catches up, and relays old certificates
		c.finalizeSame(height+1, 1, 2, 3)
		c.unblamed(1, 2, 3)
		c.Empty(query(c, c.node(1).Equivocations))
	})
}

func TestLogRestartsFromOneCheckpoint(t *testing.T) {
	simulate(t, sample("zab", "zab kraft raft"), func(c *cluster) {
		c.start(0, 1, 2)
		c.reach(6, 0) // past a snapshot of the log
		saved, height := c.checkpoint(0), c.height(0)
		c.reach(height+1, 1)
		c.crash(0, 1, 2)
		c.Error(c.restore(1, saved, false))
		for i := range validators {
			c.NoError(c.restore(i, saved, true))
		}
		c.NoError(c.restore(4, saved, false), "a standby key has never voted")
		c.start(1, 2, 3, 4)
		c.finalizeSame(height+2, 1, 2, 3, 4)
		c.unblamed(1, 2, 3)
	})
}
