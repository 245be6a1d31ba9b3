package order_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/order"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Four nodes decide each block together. An Order is one field of a node's Config; Raft's is made the same way.
func ExampleTendermint() {
	r := sim.Run(1, func(ctx context.Context) error {
		net := simnet.New(simnet.Config{Latency: 20 * time.Millisecond})
		common, err := core.NewConfig(nodetest.Genesis(env.Now(ctx), 4)) // a genesis with four members
		if err != nil {
			return err
		}
		err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			var nodes []*core.Node
			for i := range 4 {
				cfg := common
				cfg.Store, cfg.Peers = store.NewMemory(), peers.NewLedger(peers.Config{})
				if cfg.Network, err = net.Join(ctx, nameOf(i), simnet.NodeConfig{}); err != nil {
					return err
				}
				for j := range i {
					cfg.Dial = append(cfg.Dial, string(nameOf(j)))
				}
				if cfg.Order, err = order.Tendermint(order.Config{Genesis: cfg.Genesis, Key: keyOf(i), Store: cfg.Store}); err != nil {
					return err
				}
				n, err := node.Start(ctx, s, cfg)
				if err != nil {
					return err
				}
				nodes = append(nodes, n)
			}
			rollbacks, err := stm.Query(ctx, func(tx *stm.Tx) (sum uint64) {
				for _, n := range nodes {
					tx.Check(n.Tip(tx).BlockNo >= 5)
					sum += n.Rollbacks(tx)
				}
				return sum
			})
			fmt.Println("all have five blocks; rolled back:", rollbacks)
			return errors.Join(err, errDone)
		})
		if errors.Is(err, errDone) {
			return nil
		}
		return err
	})
	fmt.Println("error:", r.Err)
	// Output:
	// all have five blocks; rolled back: 0
	// error: <nil>
}
