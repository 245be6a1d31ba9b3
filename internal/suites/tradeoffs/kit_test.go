//go:build wide

package tradeoffs

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

const delay, timeout = 20 * time.Millisecond, time.Second

type (
	config  = node.Config[state, bond]
	replica = node.Node[state, bond]
)

// plan describes a network.
type plan struct {
	protocol              string
	validators, fullNodes int
	slot                  time.Duration // default 1 s
	forceDelay            chain.BlockNo
	seed                  uint64
}

type cluster struct {
	*nodetest.Cluster[state, bond]
	*require.Assertions
	entry    catalog.Entry
	padding  int
	transfer time.Duration // of the longer branch of a partition
	sent     byte          // the number of the last transaction
}

// run gives a script a network whose nodes have not started.
func (p plan) run(t *testing.T, script func(*cluster)) {
	all := builtin.Catalog()
	c := &cluster{entry: all[slices.Index(all.Names(), p.protocol)]}
	setup := nodetest.Setup{
		Validators: p.validators, FullNodes: p.fullNodes, Engine: c.entry.Engine, Disk: &simdisk.Config{SyncTime: time.Millisecond},
		Net: simnet.Config{Latency: delay}, Link: simnet.NodeConfig{AcceptMax: 1024},
	}
	open := func(_ context.Context, g chain.Genesis, _ store.Store) (config, error) {
		cfg := config{K: 2160, Ledger: stakes{g.Keys, &c.padding, p.forceDelay}, Mempool: mempool.Limits{CountMax: 256, HistoryMax: 256}}
		for i := range g.Keys {
			cfg.Initial.now[i], cfg.Initial.next[i], cfg.Initial.bonded[i] = 1, 1, 1
		}
		return cfg, nil
	}
	require.NoError(t, nodetest.Simulate(p.seed, setup, open, func(nodes *nodetest.Cluster[state, bond]) {
		c.Cluster, c.Assertions = nodes, require.New(nodes)
		c.Genesis.SlotLength = cmp.Or(p.slot, time.Second)
		c.Genesis.Network += string(rune('a' + p.seed)) // lotteries depend on the genesis
		c.Tune = func(_ int, _ *config, e *catalog.EngineConfig) { e.Timeout = timeout }
		script(c)
	}), p.protocol)
}

// bond submits a validator's new weight at a node.
func (c *cluster) bond(at int, validator, weight byte) chain.Hash {
	c.sent++
	return c.Submit(at, []byte{c.sent, validator, weight})
}

// timed returns the virtual time that f takes.
func (c *cluster) timed(f func()) time.Duration {
	began := env.Now(c.Ctx)
	f()
	return env.Since(c.Ctx, began)
}
