package main

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const trustPeriod = 30 * time.Second

// runValidator runs a sole validator for five slots, and returns why it is then behind, if it is.
func runValidator(ctx context.Context, s *registry.Scope, start time.Time, st store.Store, pin chain.Hash) (cause string) {
	public := keyOf(0).Public()
	g := chain.Genesis{Network: "late", Start: start, SlotLength: time.Second, Keys: [][]byte{public[:]}}
	ledger, initial, err := coin.NewLedger(g)
	must(0, err)
	c := node.Config[coin.State, coin.Transfer]{
		Genesis: g, Store: st, K: 40, Ledger: ledger, Initial: initial, Encode: coin.EncodeState, Decode: ledger.Decoder(ctx),
		Engine:  must(node.RoundRobin(node.RoundRobinConfig{Genesis: g, Key: keyOf(0), Store: st})),
		Network: must(simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})),
		Peers:   peers.NewLedger(peers.Config{}),
		CatchUp: node.CatchUpConfig{TrustPeriod: trustPeriod}, JoinBlock: pin,
	}
	var n *node.Node[coin.State, coin.Transfer]
	stop := launch(s, func(ctx context.Context, s *registry.Scope) error {
		n = must(node.Start(ctx, s, c))
		return env.Sleep(ctx, time.Hour)
	})
	defer stop(ctx)
	must(0, env.Sleep(ctx, 5*time.Second))
	return stm.Peek(ctx, func(tx *stm.Tx) string {
		behind, _ := n.Health().Get(tx, health.Behind)
		return behind.Cause
	})
}

// writeLateNode starts a validator after its trust period. It then has a new tip, but an old final block.
func writeLateNode(ctx context.Context, s *registry.Scope, start time.Time) []store.Store {
	st := store.NewMemory()
	runValidator(ctx, s, start, st, chain.Hash{})
	must(0, env.Sleep(ctx, 2*trustPeriod))
	runValidator(ctx, s, start, st, chain.Hash{})
	return []store.Store{st}
}

func resumeLateNode(ctx context.Context, s *registry.Scope, start time.Time, stores []store.Store) any {
	return runValidator(ctx, s, start, stores[0], chain.HashOf([]byte("a block of another history")))
}
