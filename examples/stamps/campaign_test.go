package stamps

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/campaign"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// TestCampaign crashes validators, cuts their links and makes their disks fail. They keep so few blocks
// that one which returns often needs a snapshot.
func TestCampaign(t *testing.T) {
	for _, p := range []host.Protocol{tendermint.Protocol(), jolteon.Protocol(), smartbft.Protocol()} {
		name, _ := p.Describe()
		t.Run(name, func(t *testing.T) {
			c := campaign.Campaign{
				New:     func(ctx context.Context, size int) campaign.System { return newSystem(ctx, p, size) },
				Timeout: time.Second, Sizes: []int{4}, Tolerates: func(int) int { return 1 }, Episodes: 2,
			}
			simtest.Check(t, c.Run, simtest.Runs(2), simtest.Replays(10))
		})
	}
}

// receipt is a stamp that a client has got.
type receipt struct {
	request int
	at      time.Time
}

// cluster is what a campaign knows of its nodes. The simulator runs one task at a time, so it needs no lock.
type cluster struct {
	nodes    []stm.Var[*Node] // nil while a node starts
	decided  []bool           // whether a node has ever had a block
	blocks   map[chain.BlockNo]chain.Hash
	receipts []receipt
}

func digestOf(request int) chain.Hash { return chain.HashOf(fmt.Append(nil, request)) }

func newSystem(ctx context.Context, p host.Protocol, size int) campaign.System {
	genesis, keys := newGenesis(ctx, size)
	c := &cluster{nodes: make([]stm.Var[*Node], size), decided: make([]bool, size), blocks: map[chain.BlockNo]chain.Hash{}}
	return campaign.System{
		RequestsOnNode: true, Request: c.request, Eventually: c.stampsAgain, AtRest: c.allHaveAllStamps,
		Run: func(ctx context.Context, on campaign.Node) error {
			return c.run(ctx, on, Config{
				Protocol: p, Genesis: genesis, Key: keys[on.Index], Store: on.Store,
				SnapshotEvery: 3, Retain: 9, RequireState: c.decided[on.Index],
			})
		},
	}
}

// run runs one node until it crashes, and fails if the node has another block than its peers.
func (c *cluster) run(ctx context.Context, on campaign.Node, config Config) error {
	c.nodes[on.Index].Store(ctx, nil)
	var dial []string
	for _, peer := range on.Neighbours {
		address, _ := on.Address(peer)
		dial = append(dial, address)
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		n, err := Start(ctx, s, config)
		if err != nil {
			return err
		}
		s.Go("mesh", func(ctx context.Context) error {
			return mesh.Run(ctx, mesh.Config{Network: on.Network, Sessions: n.Sessions, Dial: dial})
		})
		c.nodes[on.Index].Store(ctx, n)
		for tip, err := range stm.Watch(ctx, n.Chain.Tip) {
			if err != nil {
				return err
			}
			if other, found := c.blocks[tip.BlockNo]; found && other != tip.Point.Hash {
				return fmt.Errorf("two blocks have the number %d", tip.BlockNo)
			}
			c.blocks[tip.BlockNo] = tip.Point.Hash
			c.decided[on.Index] = c.decided[on.Index] || tip.BlockNo > 0
		}
		return nil
	})
}

func (c *cluster) request(ctx context.Context, node, number int) {
	if n := c.nodes[node].Load(ctx); n != nil {
		if at, err := n.Stamp(ctx, digestOf(number)); err == nil {
			c.receipts = append(c.receipts, receipt{number, at})
		}
	}
}

func (c *cluster) stampsAgain(_ *stm.Tx, repair campaign.Repair) error {
	for _, r := range c.receipts {
		if r.request >= repair.FirstRequest {
			return nil
		}
	}
	return errors.New("nothing was stamped since the repair")
}

func (c *cluster) allHaveAllStamps(tx *stm.Tx, repair campaign.Repair) error {
	for _, i := range repair.Healthy {
		n := c.nodes[i].Get(tx)
		if n == nil {
			return fmt.Errorf("node %d is starting", i)
		}
		status := n.Replica.Status(tx).Explain(nil)
		if pending := n.Pool.Stats(tx).Count; pending > 0 {
			return fmt.Errorf("node %d has %d pending digests: %s", i, pending, status)
		}
		for _, r := range c.receipts {
			if slot, found := n.Chain.Selection(tx).State.Get(digestOf(r.request)); !found || !n.genesis.SlotStart(slot).Equal(r.at) {
				return fmt.Errorf("node %d lacks the stamp of request %d: %s", i, r.request, status)
			}
		}
	}
	return nil
}
