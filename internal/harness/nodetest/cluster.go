package nodetest

import (
	"cmp"
	"context"
	"errors"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// Opener returns the ledger's part of a node's configuration, with at least Ledger and K. It is
// called at each start.
type Opener[S, X any] func(ctx context.Context, g chain.Genesis, st store.Store) (node.Config[S, X], error)

// Fixed returns an Opener that gives every node a copy of cfg.
func Fixed[S, X any](cfg node.Config[S, X]) Opener[S, X] {
	return func(context.Context, chain.Genesis, store.Store) (node.Config[S, X], error) { return cfg, nil }
}

// Cluster is a network of nodes with states of type S and transactions of type X.
type Cluster[S, X any] struct {
	*Network
	Open Opener[S, X]

	// Tune changes the options of node i before its engine is made. It may be nil.
	Tune func(i int, cfg *node.Config[S, X], engine *catalog.EngineConfig)
	// BeforeStart changes the complete configuration of node i, engine included. It may be nil.
	BeforeStart func(i int, cfg *node.Config[S, X])
	// Beside starts what the program of node i runs beside it in s, such as a guard of its store. It
	// is called just before the node starts, and its error ends the machine. It may be nil.
	Beside func(ctx context.Context, s *registry.Scope, i int, cfg node.Config[S, X]) error
}

// New returns a cluster whose machines are all down.
func New[S, X any](ctx context.Context, s Setup, open Opener[S, X]) *Cluster[S, X] {
	return withLedger(newNetwork(ctx, s), open)
}

// Simulate runs a script on a new cluster in a simulation of its own, and returns why it failed.
func Simulate[S, X any](seed uint64, s Setup, open Opener[S, X], script func(*Cluster[S, X])) error {
	return simulate(seed, s, func(n *Network) { script(withLedger(n, open)) })
}

func withLedger[S, X any](n *Network, open Opener[S, X]) *Cluster[S, X] {
	c := &Cluster[S, X]{Network: n, Open: open}
	n.boot = func(ctx context.Context, s *registry.Scope, i int) error {
		cfg, err := c.Config(ctx, i)
		if err == nil && c.Beside != nil {
			err = c.Beside(ctx, s, i, cfg)
		}
		if err == nil {
			_, err = c.Launch(ctx, s, i, cfg)
		}
		return err
	}
	return c
}

// Config opens the store of machine i, connects it to the network, and returns its configuration.
func (c *Cluster[S, X]) Config(ctx context.Context, i int) (cfg node.Config[S, X], err error) {
	m := c.At[i]
	if err = m.openStore(ctx); err != nil {
		return cfg, err
	}
	if cfg, err = c.Open(ctx, c.Genesis, m.Store); err != nil {
		return cfg, err
	}
	if cfg.Network, cfg.Peers, err = m.connect(ctx, c.Net); err != nil {
		return cfg, err
	}
	cfg.Genesis, cfg.Store, cfg.Dial = c.Genesis, m.Store, c.dialled(i)
	engine := catalog.EngineConfig{Genesis: c.Genesis, Store: m.Store, Key: m.Key}
	if c.Tune != nil {
		c.Tune(i, &cfg, &engine)
	}
	if m.Engine != nil {
		if cfg.Engine, err = m.Engine(engine); err != nil {
			return cfg, err
		}
	}
	if c.BeforeStart != nil {
		c.BeforeStart(i, &cfg)
	}
	cfg.CatchUp.TrustPeriod = cmp.Or(cfg.CatchUp.TrustPeriod, light.Forever) // only a test of the period needs one
	if cfg.Engine == nil {                                                   // last, so that the leader signs with the store that the hooks have chosen
		cfg.Engine, err = node.RoundRobin(node.RoundRobinConfig{Genesis: cfg.Genesis, Key: engine.Key, Store: cfg.Store})
	}
	return cfg, err
}

// Launch starts the node of machine i in s, after a state sync if the machine asks for one.
func (c *Cluster[S, X]) Launch(ctx context.Context, s *registry.Scope, i int, cfg node.Config[S, X]) (*node.Node[S, X], error) {
	m := c.At[i]
	cfg.Trace.Peer = trace.Tee(cfg.Trace.Peer, m.observe)
	if m.Join {
		if _, err := node.Join(ctx, cfg); err != nil && (!m.OrReplay || !errors.Is(err, node.ErrNotJoined)) {
			return nil, err
		}
	}
	n, err := node.Start(ctx, s, cfg)
	if err != nil {
		return nil, err
	}
	return n, m.publish(ctx, n)
}

// Running returns node i, or nil if it has not booted since it was last stopped or crashed.
func (c *Cluster[S, X]) Running(tx *stm.Tx, i int) *node.Node[S, X] {
	n, _ := c.At[i].running.Get(tx).(*node.Node[S, X])
	return n
}

// Node returns node i, which must have booted and still be up.
func (c *Cluster[S, X]) Node(i int) *node.Node[S, X] { return c.node(i).(*node.Node[S, X]) }

// Await waits until node i has booted and a condition holds there. It fails at once if the node
// is down.
func (c *Cluster[S, X]) Await(i int, what string, holds func(*stm.Tx, *node.Node[S, X]) bool) {
	c.Within(c.Timeout, what, func(tx *stm.Tx) bool { return holds(tx, c.Running(tx, i)) }, i)
}

// Submit hands node i a transaction, which it must accept, and returns its ID.
func (c *Cluster[S, X]) Submit(i int, raw []byte) chain.Hash {
	id, err := c.Node(i).Pool().Submit(c.Ctx, raw)
	c.Must(err)
	return id
}

// Include submits a transaction at node i, and waits until it is in a block there.
func (c *Cluster[S, X]) Include(i int, raw []byte) {
	id := c.Submit(i, raw)
	c.Await(i, "inclusion", func(tx *stm.Tx, n *node.Node[S, X]) bool { return n.Pool().Status(tx, id).Stage == mempool.Included })
}
