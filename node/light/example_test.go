package light_test

import (
	"cmp"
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
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// A client verifies a block from the genesis alone. Its source here is a node in the same process;
// package lighthttp reaches one over HTTP.
func ExampleClient() {
	withChain(func(ctx context.Context, g chain.Genesis, source light.Source) error {
		verifier, err := light.NewVerifier(tendermint.Protocol(), g)
		if err != nil {
			return err
		}
		client, err := light.New(light.Config{Genesis: g, Verifier: verifier, Source: source, TrustPeriod: 24 * time.Hour})
		if err != nil {
			return err
		}
		certificate, err := client.Verify(ctx, 3)
		if err != nil {
			return err
		}
		fmt.Println("verified block", certificate.Height())

		certificate.Block.Body = []byte("another body")
		_, err = verifier.Verify(client.Trust(), certificate)
		fmt.Println("a changed block is refused:", errors.Is(err, light.ErrForged))
		return nil
	})
	// Output:
	// verified block 3
	// a changed block is refused: true
}

// withChain simulates a chain of one validator, and calls use after its third block.
func withChain(use func(context.Context, chain.Genesis, light.Source) error) {
	withLedger(func(l coinLedger) coinLedger { return l }, use)
}

type coinLedger = node.Ledger[coin.State, coin.Transfer]

func withLedger(wrap func(coinLedger) coinLedger, use func(context.Context, chain.Genesis, light.Source) error) {
	done := errors.New("done")
	report := sim.Run(1, func(ctx context.Context) error {
		key, st := sign.KeyFromSeed([32]byte{1}), store.NewMemory()
		public := key.Public()
		g := chain.Genesis{Network: "example", Start: env.Now(ctx).UTC(), SlotLength: time.Second, Keys: [][]byte{public[:]}}
		ledger, initial, ledgerErr := coin.NewLedger(g)
		engine, engineErr := hosted.New(tendermint.Protocol(), hosted.Config{Genesis: g, Key: key, Store: st})
		network, networkErr := simnet.New(simnet.Config{}).Join(ctx, "validator", simnet.NodeConfig{})
		if err := errors.Join(ledgerErr, engineErr, networkErr); err != nil {
			return err
		}
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			n, err := node.Start(ctx, s, node.Config[coin.State, coin.Transfer]{
				Genesis: g, K: 10, Ledger: wrap(ledger), Initial: initial, Store: st, Engine: engine,
				Network: network, Peers: peers.NewLedger(peers.Config{}),
			})
			if err != nil {
				return err
			}
			if err := stm.Await(ctx, func(tx *stm.Tx) bool { return n.Finalized(tx).BlockNo >= 3 }); err != nil {
				return err
			}
			return cmp.Or(use(ctx, g, n), done)
		})
	})
	if !errors.Is(report.Err, done) {
		fmt.Println(report.Err)
	}
}
