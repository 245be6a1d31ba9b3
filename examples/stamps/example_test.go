package stamps

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
)

// newGenesis returns a genesis that begins now, and the keys of its validators. Real keys are random.
func newGenesis(ctx context.Context, validators int) (chain.Genesis, []sign.PrivateKey) {
	genesis := chain.Genesis{Network: "stamps", Start: env.Now(ctx).UTC().Truncate(time.Millisecond), SlotLength: time.Millisecond}
	var keys []sign.PrivateKey
	for i := range validators {
		key := sign.KeyFromSeed([32]byte{byte(i + 1)})
		public := key.Public()
		keys, genesis.Keys = append(keys, key), append(genesis.Keys, public[:])
	}
	return genesis, keys
}

// Four validators and a follower stamp a document. In production the network comes from p2p/libp2p, and
// the store from store/pebble.
func Example() {
	run := func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		genesis, keys := newGenesis(ctx, 4)
		addresses := []string{"a", "b", "c", "d", "follower"}
		net := simnet.New(simnet.Config{Latency: 10 * time.Millisecond})
		var nodes []*Node
		for i, key := range append(keys, sign.PrivateKey{}) {
			network, err := net.Join(ctx, p2p.PeerID(addresses[i]), simnet.NodeConfig{})
			if err != nil {
				return err
			}
			n, err := Start(ctx, s, Config{Protocol: tendermint.Protocol(), Genesis: genesis, Key: key, Store: store.NewMemory()})
			if err != nil {
				return err
			}
			s.Go("mesh", func(ctx context.Context) error {
				return mesh.Run(ctx, mesh.Config{Network: network, Sessions: n.Sessions, Dial: addresses})
			})
			nodes = append(nodes, n)
		}

		digest := chain.HashOf([]byte("a document"))
		first, err := nodes[4].Stamp(ctx, digest)
		if err != nil {
			return err
		}
		again, err := nodes[0].Stamp(ctx, digest)
		fmt.Println("the follower and a validator agree:", first.Equal(again))
		return err
	}
	if err := sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, run) }).Err; err != nil {
		fmt.Println(err)
	}
	// Output: the follower and a validator agree: true
}
