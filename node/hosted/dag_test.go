package hosted_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/sim/simdisk"
)

func forDAGs(t *testing.T, p paddedPlan, body func(*testing.T, *paddedCluster)) {
	for p.protocol = range strings.FieldsSeq(dags) {
		if !long.Runs(p.protocol, "mysticeti") {
			continue
		}
		t.Run(p.protocol, func(t *testing.T) {
			for seed := range long.Seeds(1, 5) {
				p.seed = p.firstSeed + seed
				p.run(t, func(c *paddedCluster) { body(t, c) })
			}
		})
	}
}

func TestDAGLatency(t *testing.T) {
	long.SkipUnlessWide(t)
	const ms = time.Millisecond
	for _, row := range []struct{ slot, disk, mysticeti, bullshark time.Duration }{
		{time.Second, 2 * ms, 750 * ms, 900 * ms},
		{50 * ms, 2 * ms, 230 * ms, 600 * ms},
		{50 * ms, 300 * ms, 300 * ms, 750 * ms},
	} {
		t.Run(fmt.Sprintf("slot %v, one disk %v", row.slot, row.disk), func(t *testing.T) {
			for seed := range long.Seeds(1, 5) {
				median := func(protocol string) (d time.Duration) {
					paddedPlan{protocol: protocol, slot: row.slot, seed: seed}.run(t, func(c *paddedCluster) {
						c.At[3].Disk, c.engine.Timeout = simdisk.New(simdisk.Config{SyncTime: row.disk}), 2*time.Second
						c.Start(c.All()...)
						c.Reach(5, c.All()...)
						all := c.latencies(11)
						t.Log(protocol, all)
						d = all[5]
					})
					return d
				}
				mysticeti, bullshark := median("mysticeti"), median("bullshark")
				assert.LessOrEqual(t, mysticeti, min(row.mysticeti, bullshark))
				assert.LessOrEqual(t, bullshark, row.bullshark)
				if long.On() {
					median("tendermint") // logs the baseline
				}
			}
		})
	}
}

// Tendermint waits for the slow validator whenever that leads.
func TestDAGsPassASlowValidator(t *testing.T) {
	long.SkipUnlessWide(t)
	total := func(protocol string) (sum time.Duration) {
		paddedPlan{protocol: protocol, slot: 50 * time.Millisecond}.run(t, func(c *paddedCluster) {
			c.At[3].Disk, c.engine.Timeout = simdisk.New(simdisk.Config{SyncTime: time.Second}), 2*time.Second
			c.Start(c.All()...)
			c.Reach(1, c.All()...)
			for _, d := range c.latencies(8) {
				sum += d
			}
		})
		t.Log(protocol, sum/8)
		return sum
	}
	tendermint := total("tendermint")
	assert.Less(t, total("mysticeti"), tendermint/2)
	assert.Less(t, total("bullshark"), tendermint)
}

func TestDAGThroughput(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	for _, row := range []struct {
		paddedPlan
		size, rate int
		copies     float64
		warmUp     int // seconds until gossip has spread the backlog
	}{
		{paddedPlan{protocol: "mysticeti", members: 10, uplink: 1_250_000}, 32_000, 550_000, 1.25, 10},
		{paddedPlan{protocol: "bullshark", members: 7, uplink: 2_000_000, slot: 100 * time.Millisecond}, 8000, 1_100_000, 1.6, 3},
	} {
		t.Run(row.protocol, func(t *testing.T) {
			for row.seed = range long.Seeds(1, 3) {
				row.run(t, func(c *paddedCluster) {
					c.Start(c.All()...)
					c.Sleep(2 * time.Second)
					c.saturate(time.Duration(long.N(row.warmUp, 10))*time.Second, row.size, row.members)
					rate, copies := c.saturate(time.Duration(long.N(4, 15))*time.Second, row.size, row.members)
					t.Logf("%d bytes per second, %.2f copies", rate, copies)
					c.GreaterOrEqual(rate, row.rate)
					c.LessOrEqual(copies, row.copies)
				})
			}
		})
	}
}

// Each block changes the stakes, and so discards all undecided batches. One validator is down, and
// another never gets a transaction into its pool.
func TestDAGIncludesWhileStakeMoves(t *testing.T) {
	long.SkipUnlessWide(t)
	forDAGs(t, paddedPlan{members: 5, moving: true}, func(t *testing.T, c *paddedCluster) {
		c.BeforeStart = func(i int, cfg *node.Config[paddedState, []byte]) {
			if i == 1 {
				cfg.Mempool.TxBytesMax = 5
			}
		}
		c.Start(0, 1, 2, 3)
		c.Reach(2, 0)
		all := c.latencies(long.N(8, 32))
		t.Log(all)
		c.Less(all[len(all)-1], 10*time.Second)
		c.Greater(all[len(all)-1], 3*time.Second, "no transaction has needed a substitute")
		c.GreaterOrEqual(c.Status(0).Epoch+1, uint64(c.Height(0)))
	})
}

func TestDAGNetworkSwitchesItsRules(t *testing.T) {
	long.SkipUnlessWide(t)
	forDAGs(t, paddedPlan{}, func(t *testing.T, c *paddedCluster) {
		c.engine.Versions.Ceiling = new(uint32)
		c.Start(c.All()...)
		c.Reach(2, c.All()...)
		c.Greater(c.latencies(5)[4], 1500*time.Millisecond)
		c.engine.Versions = host.VersionConfig{}
		for i := range c.At {
			c.Crash(i)
			c.Start(i)
			c.Reach(1, i)
			c.latencies(1)
		}
		c.Agree(c.Height(0)+3, c.All()...)
		c.Less(c.latencies(5)[4], 1500*time.Millisecond)

		c.Add() // it verifies the decisions of both versions
		c.Start(4)
		c.Agree(c.Height(0), c.All()...)
	})
}

// Rounds take longer than slots here, so a new slot alone must not ask for a block.
func TestDAGKeepsIntervalAndIdle(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, timing := range []hosted.Config{{Interval: time.Second}, {Idle: time.Second}} {
		forDAGs(t, paddedPlan{slot: time.Millisecond}, func(t *testing.T, c *paddedCluster) {
			c.engine = timing
			c.Start(c.All()...)
			c.Reach(3, 0)
			c.Sleep(10 * time.Second)
			c.InDelta(13, int(c.Height(0)), 1)
		})
	}
}
