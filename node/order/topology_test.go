package order_test

import (
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p/governor"
)

func TestEveryConnectedTopologyWorks(t *testing.T) {
	n := long.N(6, 16)
	line := func(i, j int) bool { return j != i+1 }
	star := func(_, j int) bool { return j != 0 }
	for shape, x := range map[string]struct {
		apart   func(i, j int) bool
		targets governor.Targets
	}{
		"line":                   {apart: line},
		"hub that follows one":   {star, governor.Targets{Active: 1}},
		"discovery, few actives": {star, governor.Targets{Known: 100, Established: 1, Active: 2}},
	} {
		for name, agree := range protocols {
			t.Run(shape+"/"+name, func(t *testing.T) {
				simulate(t, n, agree, func(c *cluster) {
					c.apart = x.apart
					c.configure = func(_ int, cfg *core.Config) { cfg.Targets = x.targets }
					c.start(c.all()...)
					c.converge(30*time.Second, 3, c.all()...)
					c.becomes(30*time.Second, 0, c.submit(n-1, 0, 0, 1), mempool.Included)
					c.Empty(slices.Concat(c.warnings...))
				})
			})
		}
	}
}

// Each member of a ring crashes in turn, the leader among them, and returns behind the log.
func TestRaftRoutesAroundCrashes(t *testing.T) {
	n := long.N(5, 9)
	simulate(t, n, func(c order.Config) (node.Order, error) {
		c.Recent = 2
		return order.Raft(c)
	}, func(c *cluster) {
		c.apart = func(i, j int) bool { return j != (i+1)%n }
		c.start(c.all()...)
		c.converge(15*time.Second, 1, c.all()...)
		for i := range n {
			height := c.height(i)
			c.crash(i)
			c.converge(25*time.Second, height+6, c.except(i)...)
			c.start(i)
			c.sleep(10 * time.Second) // the longest pause between dials
			c.converge(10*time.Second, height+8, c.all()...)
		}
	})
}

// A poll that waits for messages is no load, so members of a large mesh are not throttled.
func TestRaftPollsAreNotThrottled(t *testing.T) {
	simulate(t, long.N(7, 16), order.Raft, func(c *cluster) {
		c.start(c.all()...)
		c.converge(20*time.Second, 8, c.all()...)
		sessions := query(c, c.node(0).Accounts().Sessions)
		c.NotEmpty(sessions)
		for _, u := range sessions {
			c.Zero(u.Waited, "%+v", u)
		}
	})
}
