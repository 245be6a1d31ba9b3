package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// world is a simulated network: what outlives its nodes' lives.
type world struct {
	options
	genesis  chain.Hash
	cluster  *nodetest.Cluster[coin.State, coin.Transfer]
	machines []*machine
	wallets  []*wallet
	start    time.Time
}

// How the simulated machines are connected, and what their disks are like.
const (
	delayMedian = 40 * time.Millisecond // one way
	delayP99    = 150 * time.Millisecond
	idleTimeout = 20 * time.Second // then a silent connection is gone
	diskWrite   = 100 * time.Microsecond
	diskSync    = 2 * time.Millisecond
)

func newWorld(ctx context.Context, o options) (*world, error) {
	w := &world{options: o, start: env.Now(ctx)}
	entry, err := o.protocol()
	if err != nil {
		return nil, err
	}
	h, err := home.New(home.Params{
		Nodes: o.nodes, Slot: o.slot, Start: w.start, Seed: &o.seed,
		Ledger: func(g chain.Genesis, accounts []sign.PublicKey) ([]byte, error) {
			return core.Spec().Genesis(spec.Setup{Genesis: g, Accounts: accounts})
		},
	})
	if err != nil {
		return nil, err
	}
	common, err := core.NewConfig(h.Genesis)
	if err != nil {
		return nil, err
	}
	w.cluster = nodetest.New(ctx, nodetest.Setup{
		Validators: o.nodes, Engine: entry.Engine,
		Net: simnet.Config{Delay: w.delay(), IdleTimeout: idleTimeout}, Disk: &simdisk.Config{WriteTime: diskWrite, SyncTime: diskSync},
	}, nodetest.Fixed(common))
	w.cluster.Genesis, w.genesis = h.Genesis, h.Genesis.Hash()
	if o.plant != nil {
		w.cluster.Tune = func(_ int, cfg *core.Config, engine *catalog.EngineConfig) {
			cfg.Store = o.plant(cfg.Store)
			engine.Store = cfg.Store
		}
	}
	for i, m := range w.cluster.At {
		m.ID, m.Key, m.Dial = nodeName(i), h.Nodes[i].Leader, dials(i, o.nodes, o.neighbours)
		w.machines = append(w.machines, &machine{world: w, number: i})
	}
	for i, key := range h.Load {
		w.wallets = append(w.wallets, newWallet(w.machines[i%o.nodes], key))
	}
	return w, nil
}

// delay draws how long each segment takes on the way.
func (w *world) delay() func(r *rand.Rand) time.Duration {
	draw, count := simnet.LogNormal(delayMedian, delayP99), 0
	return func(r *rand.Rand) time.Duration {
		d := draw(r)
		if count++; count == w.late {
			d += time.Microsecond
		}
		return d
	}
}

// scenario is what happens to the network, and what must hold of it.
func (w *world) scenario() scenario.Scenario {
	s := scenario.Scenario{
		Until:      func(tx *stm.Tx) bool { return env.Reached(tx, w.start.Add(w.span())) },
		Limit:      w.span() + time.Minute,
		Faults:     w.faults(),
		Properties: w.properties(),
		Liveness:   &scenario.Liveness{Progress: w.common, Within: time.Minute + 3*time.Duration(w.nodes)*w.slot},
	}
	for _, m := range w.machines {
		s.Nodes = append(s.Nodes, scenario.Node{Name: string(m.name()), Run: m.live, Crash: m.crash})
		s.Liveness.Core = append(s.Liveness.Core, string(m.name()))
	}
	if w.load > 0 {
		senders := min(w.nodes, len(w.wallets))
		for i := range senders {
			s.Clients = append(s.Clients, scenario.Client{Name: fmt.Sprintf("of %s", nodeName(i)), Run: func(ctx context.Context) error {
				return w.trade(ctx, i, time.Duration(float64(senders)/w.load*float64(time.Second)))
			}})
		}
	}
	return s
}
