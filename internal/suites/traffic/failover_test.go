//go:build wide

package traffic

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// connectStrangers connects peers that run no node to node i, as a DHT on its host would.
func (c *cluster) connectStrangers(s *registry.Scope, i, count int) {
	for k := range count {
		stranger, err := c.Net.Join(c.Ctx, p2p.PeerID(fmt.Sprint("stranger", k)), simnet.NodeConfig{})
		c.Must(err)
		_, err = stranger.Connect(c.Ctx, string(c.At[i].ID))
		c.Must(err)
		s.Go("stranger", func(ctx context.Context) error {
			for {
				in, err := stranger.Accept(ctx)
				if err != nil {
					return err
				}
				in.Stream.Reset(p2p.CodeShutdown)
			}
		})
	}
}

// The receiver has had all payments from their source, so the relay holds them back until its next
// turn. That takes up to 4 s for each peer that counts, and here at most two may count.
func TestOtherPeersDoNotDelayAFailover(t *testing.T) {
	const source, relay, receiver = 0, 1, 2
	for name, test := range map[string]struct {
		essential              bool // the relay is configured to dial the receiver
		publicNodes, strangers int
	}{
		"an essential peer beside strangers":    {essential: true, strangers: 30},
		"an essential peer beside public nodes": {essential: true, publicNodes: 12},
		"a public peer beside strangers":        {strangers: 30},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, "tendermint", 3, func(c *cluster) {
				for range test.publicNodes {
					c.Add()
				}
				c.withoutBlocks()
				c.Topology(func(from, to int) bool { return to == relay || from == receiver && to == source })
				if test.essential {
					c.At[relay].Dial = []int{receiver}
				}
				c.Start(c.All()...)
				c.Must(registry.Run(c.Ctx, func(_ context.Context, s *registry.Scope) error {
					defer s.Stop()
					c.connectStrangers(s, relay, test.strangers)
					c.Sleep(2 * time.Second)
					for range 10 * stepsPerSecond {
						c.pay(source, 100)
						c.Sleep(time.Second / stepsPerSecond)
					}
					c.Must(c.Net.Clog(c.Ctx, c.At[source].ID, c.At[receiver].ID))
					id := c.pay(source, 100)
					pool := c.Node(receiver).Pool()
					c.Within(9*time.Second, "the payment arrives", func(tx *stm.Tx) bool { return pool.Has(tx, id) })
					return nil
				}))
			})
		})
	}
}
