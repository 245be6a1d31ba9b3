package relay_test

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// counter is a ledger that counts its blocks.
type counter struct{}

func (counter) Apply(n int, _ chain.Block) (int, error) { return n + 1, nil }

// Node b dials node a, and adopts the block that a was given.
func ExampleBlocks() {
	report := sim.Run(1, func(ctx context.Context) error {
		net := simnet.New(simnet.Config{Latency: time.Millisecond})
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			var chains []*chainsel.Chain[int]
			for _, id := range []p2p.PeerID{"a", "b"} {
				c, err := chainsel.Open(ctx, s, chainsel.Config[int]{K: 8, Ledger: counter{}, Store: store.NewMemory()})
				if err != nil {
					return err
				}
				network, err := net.Join(ctx, id, simnet.NodeConfig{})
				if err != nil {
					return err
				}
				cfg := mesh.Config{Network: network, Dial: []string{"a"}, Sessions: relay.Blocks(s, c)}
				err = s.Daemon(ctx, "mesh", func(ctx context.Context, ready func()) error {
					ready()
					return mesh.Run(ctx, cfg)
				})
				if err != nil {
					return err
				}
				chains = append(chains, c)
			}
			header := chain.NewHeader(chain.Fields{Slot: 1, BlockNo: 1, BodyHash: chain.HashOf(nil)}, nil)
			if _, err := chains[0].AddBlock(ctx, chain.Block{Header: header}); err != nil {
				return err
			}
			tip, err := stm.Query(ctx, func(tx *stm.Tx) chain.Tip {
				tx.Check(chains[1].Tip(tx).BlockNo > 0)
				return chains[1].Tip(tx)
			})
			fmt.Println("b has the block of a:", tip == header.Tip())
			return err
		})
	})
	fmt.Println(report.Err)
	// Output:
	// b has the block of a: true
	// <nil>
}
