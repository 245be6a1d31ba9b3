// Command guarded starts and stops a member on a Pebble store, with the default generation file beside that
// store. The upgrade tests build it from each tree. It prints "started", or "stale" if the store is refused.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/stamps"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

var (
	key     = sign.KeyFromSeed([32]byte{1})
	public  = key.Public()
	genesis = chain.Genesis{Network: "guarded", Start: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), SlotLength: time.Second, Keys: [][]byte{public[:]}}
)

var kinds = map[string]func(context.Context, *registry.Scope, store.Store) error{
	"node": startNode, "bftchain": startBFTChain, "service": startService,
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	dir := flag.String("dir", "", "the store's directory")
	kind := flag.String("kind", "node", "the package that runs on the store")
	flag.Parse()
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		return kinds[*kind](ctx, s, must(pebble.Open(s, *dir, pebble.Config{})))
	})
	if errors.Is(err, recovery.ErrStale) || errors.Is(err, service.ErrDataLost) {
		fmt.Println("stale")
		return
	}
	must(0, err)
	fmt.Println("started")
}

func startNode(ctx context.Context, s *registry.Scope, st store.Store) error {
	ledger, initial, err := coin.NewLedger(genesis)
	if err != nil {
		return err
	}
	_, err = node.Start(ctx, s, node.Config[coin.State, coin.Transfer]{
		Genesis: genesis, Store: st, K: 10, Ledger: ledger, Initial: initial,
		Engine:  must(node.RoundRobin(node.RoundRobinConfig{Genesis: genesis, Key: key, Store: st})),
		Network: must(simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})),
		Peers:   peers.NewLedger(peers.Config{}),
	})
	return err
}

func startBFTChain(ctx context.Context, s *registry.Scope, st store.Store) error {
	_, err := stamps.Start(ctx, s, stamps.Config{Protocol: tendermint.Protocol(), Genesis: genesis, Key: key, Store: st})
	return err
}

func startService(ctx context.Context, s *registry.Scope, st store.Store) error {
	network := must(simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{}))
	_, err := service.NewNode(ctx, s, service.NodeConfig{Network: network, Store: st})
	return err
}
