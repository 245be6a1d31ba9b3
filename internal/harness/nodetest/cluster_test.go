package nodetest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// counter is a ledger whose transactions are the bytes 0, 1, 2 and so on, in that order.
type counter struct{}

var errNotNext = errors.New("not the next number")

func (counter) Parse(raw []byte) (byte, error) {
	if len(raw) != 1 {
		return 0, errNotNext
	}
	return raw[0], nil
}

func (counter) Check(count int, x byte) (int, error) {
	if int(x) != count {
		return count, errNotNext
	}
	return count + 1, nil
}

func (counter) Body(_ int, _ chain.Slot, xs []byte) []byte  { return xs }
func (counter) Apply(count int, b chain.Block) (int, error) { return count + len(b.Body), nil }

func (counter) Transactions(b chain.Block) (raws [][]byte, _ error) {
	for _, x := range b.Body {
		raws = append(raws, []byte{x})
	}
	return raws, nil
}

type (
	cluster = nodetest.Cluster[int, byte]
	config  = node.Config[int, byte]
)

func simulate(validators int, engine nodetest.Engine, script func(c *cluster)) error {
	setup := nodetest.Setup{
		Validators: validators, Engine: engine,
		Net: simnet.Config{Latency: 20 * time.Millisecond}, Disk: &simdisk.Config{SyncTime: time.Millisecond},
	}
	open := nodetest.Fixed(config{Ledger: counter{}, K: 64, Mempool: mempool.Limits{CountMax: 16, HistoryMax: 16}})
	return nodetest.Simulate(1, setup, open, script)
}

func TestEveryProtocolSurvivesAStopAndACrash(t *testing.T) {
	for _, entry := range builtin.Catalog() {
		if !long.Runs(entry.Name, "tendermint", "praos") {
			continue
		}
		t.Run(entry.Name, func(t *testing.T) {
			require.NoError(t, simulate(4, entry.Engine, func(c *cluster) {
				c.Start(c.All()...)
				c.Reach(1, c.All()...)
				c.Include(0, []byte{0})
				c.Stop(1)
				c.Crash(2)
				c.Start(1, 2)
				c.Include(0, []byte{1})
				for i := range c.At {
					c.Await(i, "both transactions", func(tx *stm.Tx, n *node.Node[int, byte]) bool { return n.Selection(tx).State == 2 })
				}
				c.Unblamed(c.All()...)
			}))
		})
	}
}

func TestFailuresAreReported(t *testing.T) {
	startBroken := func(c *cluster) {
		c.At[0].Engine = func(catalog.EngineConfig) (*node.Engine, error) { return nil, errors.New("broken") }
		c.Start(0)
		c.Sleep(time.Second)
	}
	for want, script := range map[string]func(c *cluster){
		"node 0 has failed: broken":      startBroken,
		"node 0 is down":                 func(c *cluster) { startBroken(c); c.Reach(1, 0) },
		"node 0 is not running":          func(c *cluster) { c.Start(0); c.Reach(1, 0); c.Crash(0); c.Height(0) },
		"the end of node 0":              func(c *cluster) { c.Start(0); _ = c.Ended(0) },
		"one tip from height 1":          func(c *cluster) { c.Part(0); c.Start(0, 1); c.Agree(1, 0, 1) },
		context.DeadlineExceeded.Error(): func(c *cluster) { c.Start(0); c.Reach(1000, 0) },
		errNotNext.Error():               func(c *cluster) { c.Start(0); c.Reach(1, 0); c.Submit(0, []byte{7}) },
		"an assertion in a hook": func(c *cluster) {
			c.BeforeStart = func(int, *config) { require.Fail(c, "an assertion in a hook") }
			c.Start(0)
			_ = c.Ended(0)
		},
		"node 0 has recorded a violation": func(c *cluster) {
			c.BeforeStart = func(i int, cfg *config) {
				if i == 1 {
					cfg.Network = scenario.Traitor(c.Ctx, cfg.Network, scenario.Lie{Name: "altered", Chance: 0.5, Tell: scenario.Alter})
				}
			}
			c.Start(0, 1)
			c.Sleep(time.Minute)
			c.Unblamed(0)
		},
	} {
		require.ErrorContains(t, simulate(2, nil, script), want)
	}
	require.NoError(t, simulate(2, nil, func(c *cluster) { startBroken(c); require.ErrorContains(c, c.Ended(0), "broken") }))
}
