package kvledger_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// network is a simulated cluster whose nodes can change their release.
type network struct {
	*cluster
	releases map[int]kvledger.App[op]
	haltAt   map[int]chain.BlockNo
	depth    int
	retain   int
}

func simulate(t *testing.T, protocol string, validators int, app kvledger.App[op], body func(*network)) {
	t.Helper()
	setup := nodetest.Setup{
		Validators: validators, Engine: must(builtin.Catalog().Lookup(protocol)).Engine,
		Net: simnet.Config{Latency: 10 * time.Millisecond}, Disk: &simdisk.Config{},
	}
	require.NoError(t, nodetest.Simulate(1, setup, nodetest.Fixed(config{}), func(c *cluster) {
		n := &network{cluster: c, releases: map[int]kvledger.App[op]{}, haltAt: map[int]chain.BlockNo{}, depth: 32}
		c.Genesis.Ledger, c.BeforeStart = app.Genesis(funded(4)), n.configure
		n.install(app, c.All()...)
		body(n)
	}))
}

func eachProtocol(t *testing.T, test func(*testing.T, catalog.Entry)) {
	for _, e := range builtin.Catalog() {
		if long.Runs(e.Name, "leaderschedule", "tendermint") {
			t.Run(e.Name, func(t *testing.T) { test(t, e) })
		}
	}
}

func (n *network) install(release kvledger.App[op], who ...int) {
	for _, i := range who {
		n.releases[i] = release
	}
}

func (n *network) configure(i int, cfg *config) {
	l := must(n.releases[i].Open(n.Ctx, spec.Node{Genesis: n.Genesis, Store: cfg.Store, Lottery: cfg.Engine.Stake && cfg.Engine.Forks != nil}))
	cfg.Ledger, cfg.Initial, cfg.States, cfg.Encode, cfg.Decode = l.Ledger, l.Initial, l.States, l.Encode, l.Decode
	cfg.K, cfg.SnapshotEvery, cfg.RetainStates, cfg.Retain, cfg.HaltAt = n.depth, 4, 16, n.retain, n.haltAt[i]
}

// offline passes f the configuration of a node that is down.
func (n *network) offline(i int, f func(config)) {
	cfg := must(n.Config(n.Ctx, i))
	cfg.Network, cfg.Peers = nil, nil
	f(cfg)
	n.Crash(i)
}

func (n *network) state(i int) kvledger.State { return nodetest.Query(n, n.Node(i).Selection).State }

// send includes a transaction of key i through node i.
func (n *network) send(i int, x op) {
	nonce := view(n.state(i), func(c *kvledger.Context) uint64 { return c.Nonce(key(i).Public()) })
	n.Include(i, must(n.releases[i].Sign(kvledger.Envelope{Genesis: n.Genesis.Hash(), Key: key(i), Nonce: nonce}, x)))
}

func (n *network) awaitHalt(cause string, who ...int) {
	for _, i := range who {
		n.Await(i, "a halt", func(tx *stm.Tx, r *replica) bool {
			c, halted := r.Health().Get(tx, health.Halted)
			return halted && strings.Contains(c.Cause, cause)
		})
	}
}

func TestEveryProtocolUnderFaults(t *testing.T) {
	app := bank(scripts{"stake": func(c *kvledger.Context) error { return c.SetWeight(c.Sender, 2) }})
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		require.NoError(t, kvledgertest.Simulate(app, kvledgertest.Simulation[op]{
			Protocols: catalog.Catalog{e},
			Genesis:   kvledger.Genesis{Rules0: true}, // or a panic would fail the run
			Next: func(r *rand.Rand, sender int) op {
				if sender == 0 {
					return run([]string{"stake", "panics"}[r.IntN(2)])
				}
				return pay(r.IntN(20), r.Uint64N(funds/2))
			},
			Invariant: func(c *kvledger.Context) error {
				var total uint64
				for _, amount := range balances.All(c) {
					total += amount
				}
				if total != 8*funds {
					return fmt.Errorf("the supply is %d", total)
				}
				return nil
			},
		}))
	})
}

func TestProposerExecutesOnce(t *testing.T) {
	eachProtocol(t, func(t *testing.T, e catalog.Entry) {
		calls := 0
		app := bank(scripts{"": func(c *kvledger.Context) error { calls++; return c.SetWeight(c.Sender, 2) }})
		simulate(t, e.Name, 1, app, func(n *network) {
			n.Start(0)
			n.Reach(1, 0)
			n.send(0, run(""))
			n.Reach(n.Height(0)+2, 0)
			require.Equal(n, 1, calls)
		})
	})
}
