package nodes

import (
	"testing"
	"time"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p/governor"
)

func TestEveryConnectedTopologyWorks(t *testing.T) {
	n := long.N(6, 16)
	line := func(i, j int) bool { return j == i+1 }
	star := func(_, j int) bool { return j == 0 }
	for shape, x := range map[string]struct {
		dials   func(i, j int) bool
		targets governor.Targets
	}{
		"line":                   {dials: line},
		"hub that follows one":   {star, governor.Targets{Active: 1}},
		"discovery, few actives": {star, governor.Targets{Known: 100, Established: 1, Active: 2}},
	} {
		for name, agree := range protocols {
			if !long.Runs(name, "tendermint") {
				continue
			}
			t.Run(shape+"/"+name, func(t *testing.T) {
				simulate(t, n, agree, func(c *cluster) {
					c.Topology(x.dials)
					c.BeforeStart = func(_ int, cfg *core.Config) { cfg.Targets = x.targets }
					c.Start(c.All()...)
					c.converge(30*time.Second, 3, c.All()...)
					c.becomes(30*time.Second, 0, c.submit(n-1, 0, 0, 1), mempool.Included)
					c.unwarned()
				})
			})
		}
	}
}

// Each member of a ring crashes in turn, the leader among them, and returns behind the log.
func TestRaftRoutesAroundCrashes(t *testing.T) {
	n := long.N(5, 9)
	simulate(t, n, func(c hosted.Config) (*node.Engine, error) {
		c.Recent = 2
		return raftEngine(c)
	}, func(c *cluster) {
		c.Topology(func(i, j int) bool { return j == (i+1)%n })
		c.Start(c.All()...)
		c.converge(15*time.Second, 1, c.All()...)
		for i := range n {
			height := c.Height(i)
			c.Crash(i)
			c.converge(25*time.Second, height+6, c.Except(i)...)
			c.Start(i)
			c.Sleep(10 * time.Second) // the longest pause between dials
			c.converge(10*time.Second, height+8, c.All()...)
		}
	})
}

// A session that waits for messages is no load, so members of a large mesh are not throttled.
func TestRaftMembersAreNotThrottled(t *testing.T) {
	simulate(t, long.N(7, 16), raftEngine, func(c *cluster) {
		c.Start(c.All()...)
		c.converge(20*time.Second, 8, c.All()...)
		sessions := nodetest.Query(c, c.Node(0).Accounts().Sessions)
		c.NotEmpty(sessions)
		for _, u := range sessions {
			c.Zero(u.Waited, "%+v", u)
		}
	})
}
