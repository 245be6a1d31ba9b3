package nodetest_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// release is a counter. While it is faulty, it makes and accepts blocks that are invalid otherwise.
type release struct {
	counter
	faulty *bool
}

const stray = 255

var errStray = errors.New("a stray byte")

func (r release) Body(_ int, _ chain.Slot, xs []byte) []byte {
	if *r.faulty {
		return append(slices.Clip(xs), stray)
	}
	return xs
}

func (r release) Apply(count int, b chain.Block) (int, error) {
	if !*r.faulty && slices.Contains(b.Body, stray) {
		return count, errStray
	}
	return r.counter.Apply(count, b)
}

// everyLog runs a script for each log protocol. It may make the release of any member faulty.
func everyLog(t *testing.T, members int, script func(c *cluster, faulty []bool)) {
	for _, entry := range builtin.Catalog() {
		if !entry.Traits.Log || !long.Runs(entry.Name, "raft") {
			continue
		}
		t.Run(entry.Name, func(t *testing.T) {
			require.NoError(t, simulate(members, entry.Engine, func(c *cluster) {
				faulty := make([]bool, members)
				c.Tune = func(i int, cfg *config, _ *catalog.EngineConfig) {
					cfg.Ledger = release{faulty: &faulty[i]}
				}
				script(c, faulty)
			}))
		})
	}
}

// startLog starts all members, and returns the leader between two of its blocks.
func startLog(c *cluster) int {
	c.Start(c.All()...)
	c.Agree(3, c.All()...)
	return slices.IndexFunc(c.All(), func(i int) bool { return nodetest.Query(c, c.Node(i).Forged) > 0 })
}

func TestFaultyLeaderIsReplaced(t *testing.T) {
	everyLog(t, 3, func(c *cluster, faulty []bool) {
		leader := startLog(c)
		faulty[leader] = true
		c.Include(c.Except(leader)[0], []byte{0})
		c.Agree(c.Height(leader)+3, c.All()...)
		require.Empty(c, nodetest.Query(c, c.Node(leader).Health().Conditions))
	})
}

// Each member reaches only its two neighbours directly, which are no majority with it.
func TestFaultyLeaderIsReplacedInARing(t *testing.T) {
	everyLog(t, 6, func(c *cluster, faulty []bool) {
		c.Topology(func(from, to int) bool { return to == (from+1)%6 })
		leader := startLog(c)
		faulty[leader] = true
		c.Agree(c.Height(leader)+3, c.All()...)
	})
}

// Two of five members have the faulty release, and the third that a majority would need is down.
func TestFaultyMinorityWaitsAndSaysWhy(t *testing.T) {
	everyLog(t, 5, func(c *cluster, faulty []bool) {
		leader := startLog(c)
		others := c.Except(leader)
		c.Crash(others[0], others[1])
		faulty[leader], faulty[others[2]] = true, true
		var found health.Condition
		c.Await(leader, "a report", func(tx *stm.Tx, n *node.Node[int, byte]) (ok bool) {
			found, ok = n.Health().Get(tx, health.NoQuorum)
			return ok
		})
		require.Contains(c, found.Cause, errStray.Error())
		c.Start(others[0], others[1])
		c.Agree(c.Height(leader)+3, c.All()...)
	})
}

// What a leader appends while it is cut off could commit when the others return.
func TestFaultyLeaderAppendsNothingWhileItIsCutOff(t *testing.T) {
	everyLog(t, 2, func(c *cluster, faulty []bool) {
		leader := startLog(c)
		c.Crash(1 - leader)
		faulty[leader] = true
		c.Sleep(10 * time.Second)
		c.Start(1 - leader)
		c.Agree(c.Height(leader)+3, 0, 1)
	})
}

// Members of earlier releases review nothing, and must not hold up a leader.
func TestLeaderGoesOnWithoutReviewers(t *testing.T) {
	everyLog(t, 3, func(c *cluster, _ []bool) {
		c.BeforeStart = func(i int, cfg *config) {
			if i > 0 {
				cfg.Engine.Sessions = slices.DeleteFunc(cfg.Engine.Sessions, func(s node.Session) bool { return s.Protocol.Name == "review" })
			}
		}
		startLog(c)
		for turn := 0; nodetest.Query(c, c.Node(0).Forged) < 3; turn++ {
			require.Less(c, turn, 20)
			c.Crash(1 + turn%2)
			c.Sleep(8 * time.Second)
			c.Start(1 + turn%2)
			c.Agree(c.Height(0)+1, c.All()...)
		}
	})
}
