package hosted_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// startValidator starts a node that runs Tendermint. Another protocol needs only another first
// argument of hosted.New.
func startValidator(ctx context.Context, s *registry.Scope, g chain.Genesis, key sign.PrivateKey, network node.Network, dial []string) (*node.Node[coin.State, coin.Transfer], error) {
	st := store.NewMemory() // the engine and the node share one store
	engine, err := hosted.New(tendermint.Protocol(), hosted.Config{Genesis: g, Key: key, Store: st})
	if err != nil {
		return nil, err
	}
	ledger, initial, err := coin.NewLedger(g)
	if err != nil {
		return nil, err
	}
	return node.Start(ctx, s, node.Config[coin.State, coin.Transfer]{
		Genesis: g, K: 10, Ledger: ledger, Initial: initial, Store: st, Engine: engine,
		Network: network, Dial: dial, Peers: peers.NewLedger(peers.Config{}),
	})
}

// Three of four validators are a quorum, so they finalize blocks while the fourth is down.
func ExampleNew() {
	done := errors.New("done")
	report := sim.Run(1, func(ctx context.Context) error {
		g := chain.Genesis{Network: "example", Start: env.Now(ctx).UTC(), SlotLength: time.Second}
		var keys []sign.PrivateKey
		for i := range 4 {
			key := sign.KeyFromSeed([32]byte{byte(i + 1)})
			public := key.Public()
			keys, g.Keys = append(keys, key), append(g.Keys, public[:])
		}
		net, names := simnet.New(simnet.Config{Latency: 20 * time.Millisecond}), []string{"a", "b", "c"}
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			var last *node.Node[coin.State, coin.Transfer]
			for i, name := range names {
				network, err := net.Join(ctx, p2p.PeerID(name), simnet.NodeConfig{})
				if err != nil {
					return err
				}
				if last, err = startValidator(ctx, s, g, keys[i], network, names[:i]); err != nil {
					return err
				}
			}
			final, err := stm.Query(ctx, func(tx *stm.Tx) chain.Tip {
				tx.Check(last.Finalized(tx).BlockNo >= 5)
				return last.Finalized(tx)
			})
			if err != nil {
				return err
			}
			fmt.Println("final blocks:", final.BlockNo)
			return done // ends the scope, and with it the nodes
		})
	})
	fmt.Println(report.Err)
	// Output:
	// final blocks: 5
	// done
}
