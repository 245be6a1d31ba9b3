//go:build wide

package traffic

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

func TestAnnouncementsDoNotGrowWithPeers(t *testing.T) {
	for _, validators := range []int{4, 10, 16}[:long.N(2, 3)] {
		t.Run(fmt.Sprint(validators), func(t *testing.T) {
			simulate(t, "tendermint", validators, func(c *cluster) {
				c.boot()
				c.load(6, 100, 100) // the routes settle
				c.reset()
				c.load(6, 100, 100)
				each := float64(c.announced) / float64(600*(validators-1))
				t.Logf("%.2f announcements per transaction and receiver", each)
				c.Less(each, 1.6)
				c.drain()
			})
		})
	}
}

// withoutBlocks leaves gossip as the only way in which a transaction can spread.
func (c *cluster) withoutBlocks() {
	for _, m := range c.At {
		m.Engine = func(catalog.EngineConfig) (*node.Engine, error) {
			return &node.Engine{Name: "none", Run: func(ctx context.Context, _ *node.Tree) error { return env.Sleep(ctx, time.Hour) }}, nil
		}
	}
}

// spread returns how long an account's next payment takes to reach all nodes, while others go on paying.
func (c *cluster) spread(account int) time.Duration {
	id, since := c.pay(account, 100), env.Now(c.Ctx)
	lacks := func(i int) bool {
		pool := c.Node(i).Pool()
		return !nodetest.Query(c.Network, func(tx *stm.Tx) bool { return pool.Has(tx, id) })
	}
	for slices.ContainsFunc(c.All(), lacks) && env.Since(c.Ctx, since) < time.Minute {
		c.step(10, 100)
	}
	return env.Since(c.Ctx, since)
}

// Node 1 has had all of node 0's transactions from node 0, so no other peer announces them at once.
func TestAPeerThatFallsSilentCannotCensor(t *testing.T) {
	simulate(t, "tendermint", 7, func(c *cluster) {
		c.withoutBlocks()
		c.Start(c.All()...)
		c.Sleep(2 * time.Second)
		c.load(5, 100, 100)
		c.Must(c.Net.Clog(c.Ctx, c.At[0].ID, c.At[1].ID))
		first, next := c.spread(0), c.spread(0)
		t.Logf("the first transaction takes %v, the next %v", first, next)
		c.Less(first, 25*time.Second)
		c.Less(next, 3*time.Second)
	})
}

// This is the testnet's topology, in which most transactions have to be relayed.
func TestSparseNetworksKeepTheirRoutes(t *testing.T) {
	const nodes = 16
	simulate(t, "tendermint", nodes, func(c *cluster) {
		c.withoutBlocks()
		c.Topology(func(from, to int) bool { return slices.Contains([]int{1, 2, nodes / 2}, (to-from+nodes)%nodes) })
		c.Start(c.All()...)
		c.Sleep(2 * time.Second)
		c.load(4, 100, 100)
		var took []time.Duration
		for account := range long.N(nodes, 2*accounts) {
			took = append(took, c.spread(account%accounts))
		}
		slices.Sort(took)
		t.Logf("median %v, longest %v", took[len(took)/2], took[len(took)-1])
		c.Less(took[len(took)-1], 2*time.Second)
	})
}
