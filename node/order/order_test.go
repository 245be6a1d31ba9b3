package order_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

var errDone = errors.New("done")

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

func nameOf(i int) p2p.PeerID { return p2p.PeerID(fmt.Sprint("n", i)) }

// agreeing is a way to agree.
type agreeing = func(order.Config) (node.Order, error)

// network is a few nodes with one way to agree, each with a store that outlives it.
type network struct {
	agree  agreeing
	net    *simnet.Net
	core   core.Config
	stores []*store.Memory
	nodes  []*stm.Var[*core.Node]      // nil while it is down
	disks  []*simdisk.Disk             // in place of stores, if there are any
	apart  func(i, j int) bool         // nodes that have no connection; nil: none
	tune   func(i int, c *core.Config) // changes a configuration before each start; may be nil
	uplink int                         // bytes per second; 0: no limit
}

func newNetwork(ctx context.Context, n int, agree agreeing) (*network, error) {
	w := &network{agree: agree, net: simnet.New(simnet.Config{Latency: 20 * time.Millisecond, Jitter: 10 * time.Millisecond})}
	g := chain.Genesis{Network: "test", Start: env.Now(ctx).UTC().Truncate(time.Millisecond), SlotLength: time.Second}
	var as []coin.Allocation
	for i := range n {
		public := keyOf(i).Public()
		g.Keys = append(g.Keys, public[:])
		as = append(as, coin.Allocation{Address: coin.AddressOf(public), Amount: 1000})
		w.stores, w.nodes = append(w.stores, store.NewMemory()), append(w.nodes, stm.NewVar[*core.Node](nil))
	}
	var err error
	if g.Ledger, err = coin.EncodeAllocations(as); err == nil {
		w.core, err = core.NewConfig(g)
	}
	return w, err
}

// live is one life of node i, which dials all others.
func (w *network) live(ctx context.Context, i int) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		w.stores[i] = w.stores[i].Reopen()
		cfg := w.core
		cfg.Store, cfg.Peers = w.stores[i], peers.NewLedger(peers.Config{})
		if w.disks != nil {
			var err error
			if cfg.Store, err = w.disks[i].Open(ctx); err != nil {
				return err
			}
		}
		at, err := registry.Acquire(s, "network", func(ctx context.Context) (*simnet.Node, error) {
			return w.net.Join(ctx, nameOf(i), simnet.NodeConfig{AcceptMax: 1024, BytesPerSecond: w.uplink, Refuse: core.Refusal(ctx, cfg.Peers)})
		}, func(_ context.Context, at *simnet.Node) error { at.Leave(); return nil })
		if err != nil {
			return err
		}
		cfg.Network = at.Value()
		if cfg.Order, err = w.agree(order.Config{Genesis: cfg.Genesis, Key: keyOf(i), Store: cfg.Store}); err != nil {
			return err
		}
		for j := range w.nodes {
			if j != i && (w.apart == nil || !w.apart(i, j)) {
				cfg.Dial = append(cfg.Dial, string(nameOf(j)))
			}
		}
		if w.tune != nil {
			w.tune(i, &cfg)
		}
		n, err := node.Start(ctx, s, cfg)
		if err != nil {
			return err
		}
		return stm.Do(ctx, func(tx *stm.Tx) error { w.nodes[i].Set(tx, n); return nil })
	}, registry.WithName(string(nameOf(i))))
}

// reach waits until these nodes hold one chain of at least that length.
func (w *network) reach(ctx context.Context, number chain.BlockNo, who ...int) error {
	ctx, cancel := env.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		var tip chain.Tip
		for k, i := range who {
			n := w.nodes[i].Get(tx)
			tx.Check(n != nil)
			if k == 0 {
				tip = n.Tip(tx)
			}
			tx.Check(n.Tip(tx) == tip && tip.BlockNo >= number)
			if vs := n.Violations(tx); len(vs) > 0 {
				return fmt.Errorf("an honest node was accused: %w", vs[0])
			}
		}
		return nil
	})
}

// pay hands a transfer to node i, and waits until all have it on the chain.
func (w *network) pay(ctx context.Context, i int) error {
	x := coin.Sign(keyOf(i), w.core.Genesis.Hash(), coin.Transfer{To: coin.AddressOf(keyOf(0).Public()), Amount: 1, Fee: 1})
	if _, err := w.nodes[i].Load(ctx).Pool().Submit(ctx, x.Bytes()); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		for _, n := range w.nodes {
			tx.Check(n.Get(tx).Selection(tx).State.Account(coin.AddressOf(keyOf(i).Public())).Next == 1)
		}
		return nil
	})
}

// TestAgree: nodes agree on one chain without forks, go on while one is down and two are apart, and let it catch up.
func TestAgree(t *testing.T) {
	for name, agree := range map[string]agreeing{"tendermint": order.Tendermint, "raft": order.Raft} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(long.N(2, 200)) {
				r := sim.Run(seed, func(ctx context.Context) error {
					w, err := newNetwork(ctx, 4, agree)
					if err != nil {
						return err
					}
					err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
						for i := range 3 {
							s.Go("node", func(ctx context.Context) error { return w.live(ctx, i) })
						}
						last := registry.Fork(s, "last", func(ctx context.Context) (int, error) { return 0, w.live(ctx, 3) })
						if err := errors.Join(w.reach(ctx, 4, 0, 1, 2, 3), w.pay(ctx, 1)); err != nil {
							return err
						}
						last.Cancel(errDone)
						if _, err := last.Wait(ctx); !errors.Is(err, errDone) && !errors.Is(err, context.Canceled) { // a task may omit the cause
							return err
						}
						if err := w.reach(ctx, 12, 0, 1, 2); err != nil {
							return err
						}
						s.Go("again", func(ctx context.Context) error { return w.live(ctx, 3) })
						if err := w.reach(ctx, 16, 0, 1, 2, 3); err != nil {
							return err
						}
						return errDone
					})
					if errors.Is(err, errDone) {
						return nil
					}
					return err
				})
				require.NoError(t, r.Err, "seed %d", seed)
				require.Less(t, r.Elapsed, time.Minute)
			}
		})
	}
}

// together runs these nodes until all of them hold a chain of that length, and stops them.
func (w *network) together(ctx context.Context, number chain.BlockNo, who ...int) error {
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		for _, i := range who {
			s.Go("node", func(ctx context.Context) error { return w.live(ctx, i) })
		}
		if err := w.reach(ctx, number, who...); err != nil {
			return err
		}
		return errDone
	})
	if errors.Is(err, errDone) {
		return nil
	}
	return err
}

// TestAway: a member comes back after more blocks than Raft's log keeps, when nobody has a message for it any more, and gets them from the others' chains. Those that the log
// has too are appended once.
func TestAway(t *testing.T) {
	for seed := range uint64(long.N(4, 100)) {
		r := sim.Run(seed, func(ctx context.Context) error {
			w, err := newNetwork(ctx, 4, func(c order.Config) (node.Order, error) {
				c.Recent = 10
				return order.Raft(c)
			})
			if err != nil {
				return err
			}
			for range w.nodes { // which take their time, so that two tasks that append the same block would meet
				w.disks = append(w.disks, simdisk.New(simdisk.Config{WriteTime: 5 * time.Millisecond}))
			}
			for _, x := range []struct {
				number chain.BlockNo
				who    []int
			}{{3, []int{0, 1, 2, 3}}, {24, []int{0, 1, 2}}, {27, []int{0, 1, 2, 3}}} {
				if err := w.together(ctx, x.number, x.who...); err != nil {
					return fmt.Errorf("to block %d: %w", x.number, err)
				}
				for _, d := range w.disks {
					if err := d.PowerLoss(ctx); err != nil {
						return err
					}
				}
			}
			return nil
		})
		require.NoError(t, r.Err, "seed %d", seed)
	}
}
