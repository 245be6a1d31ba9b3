package praosengine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/praosengine"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type config = node.Config[coin.State, coin.Transfer]

const validators, machines = 3, 5

var key, peer = nodetest.Key, nodetest.ID

type cluster struct {
	*nodetest.Cluster[coin.State, coin.Transfer]
	*require.Assertions
	k       int
	engines []praosengine.Config  // by machine
	changes map[int]func(*config) // by machine, applied before each start
}

// setup describes a cluster. The first of its machines are the validators.
type setup struct {
	seed                    uint64
	k, validators, machines int
	epochSlots              uint64
	links                   simnet.Config
	disks                   simdisk.Config
}

// simulate runs body on links of fixed delay.
func simulate(t *testing.T, k int, epochSlots uint64, body func(c *cluster)) {
	links := simnet.Config{Latency: 10 * time.Millisecond}
	setup{seed: 1, k: k, validators: validators, machines: machines, epochSlots: epochSlots, links: links}.run(t, body)
}

// run simulates body. Slots last a second, and body starts in the middle of one.
func (s setup) run(t *testing.T, body func(c *cluster)) {
	all := nodetest.Setup{
		Validators: s.validators, FullNodes: s.machines - s.validators,
		Net: s.links, Link: simnet.NodeConfig{AcceptMax: 256}, Disk: &s.disks,
	}
	require.NoError(t, nodetest.Simulate(s.seed, all, nodetest.OpenCoin, func(nodes *nodetest.Cluster[coin.State, coin.Transfer]) {
		c := &cluster{nodes, require.New(nodes), s.k, make([]praosengine.Config, s.machines), map[int]func(*config){}}
		funds, err := coin.EncodeGenesis(coin.Staking{EpochSlots: s.epochSlots}, nodetest.Funds(s.machines, 10_000))
		c.NoError(err)
		c.Genesis.Network, c.Genesis.Start, c.Genesis.Ledger = "praos", c.Genesis.Start.Add(-time.Second/2), funds
		for i, m := range c.At {
			c.engines[i].Key = m.Key
			m.Engine = func(e catalog.EngineConfig) (*node.Engine, error) {
				c.engines[i].Genesis, c.engines[i].Store = e.Genesis, e.Store
				return praosengine.New(c.engines[i])
			}
		}
		c.BeforeStart = func(i int, cfg *config) {
			cfg.K, cfg.RetryMax, cfg.Mempool = c.k, time.Second, mempool.Limits{CountMax: 64, HistoryMax: 64}
			if change := c.changes[i]; change != nil {
				change(cfg)
			}
		}
		body(c)
	}))
}

func (c *cluster) start(i int, dial ...int) {
	c.At[i].Dial = dial
	c.Start(i)
}

func (c *cluster) warned(i int) error { return c.At[i].Warned(node.EngineWarning, node.Mismatched) }

func (c *cluster) startValidators() {
	c.start(0)
	c.start(1, 0)
	c.start(2, 0, 1)
}

func (c *cluster) pass(slots int)   { c.Sleep(time.Duration(slots) * time.Second) }
func (c *cluster) height(i int) int { return int(c.Tip(i).BlockNo) }
func (c *cluster) forged(i int) int { return int(nodetest.Query(c, c.Node(i).Forged)) }

// agree checks that nodes have the same tip and have blamed nobody.
func (c *cluster) agree(who ...int) {
	for _, i := range who {
		c.Equal(c.Tip(who[0]).String(), c.Tip(i).String(), "node %d", i)
	}
	c.Unblamed(who...)
}

// blocksBy counts a validator's blocks on the chain of node 0.
func (c *cluster) blocksBy(validator int) (count int) {
	for n := range c.Tip(0).BlockNo {
		h, err := c.Node(0).Chain().At(c.Ctx, n+1)
		c.NoError(err)
		if praos.Author(h) == key(validator).Public() {
			count++
		}
	}
	return count
}

func (c *cluster) bond(at, who int, amount uint64) {
	c.Submit(at, coin.Sign(key(who), c.Genesis.Hash(), coin.Transfer{Kind: coin.Bond, Amount: amount, Fee: 1}).Bytes())
}
