//go:build wide

package growth

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
)

// The peer has four places, and each download takes over a minute.
func TestPinnedJoinsWaitForAPlace(t *testing.T) {
	simulateWith(t, "raft", 1, 6, blobsFor(70), func(c *cluster) {
		c.Genesis.SlotLength = 10 * time.Second
		slowDown(c, 20)
		c.Topology(func(_, to int) bool { return to == 0 })
		c.Start(0)
		c.Reach(30, 0)
		newest := func(context.Context) (chain.Hash, error) {
			return nodetest.Query(c, c.Node(0).Selection).Tip().Point.Hash, nil
		}
		c.Must(registry.Run(c.Ctx, func(_ context.Context, s *registry.Scope) error {
			for _, i := range c.Except(0) {
				cfg, err := c.Config(c.Ctx, i)
				c.Must(err)
				cfg.JoinBlockFrom = newest
				s.Go("join", func(ctx context.Context) error {
					_, err := node.Join(ctx, cfg)
					return err
				})
			}
			return nil
		}))
	})
}

// The link breaks before the peer has said that it measures, and again long after that.
func TestJoinOutlastsBrokenLinksWhileAPeerMeasures(t *testing.T) {
	simulateSlow(t, "raft", 1, 220, 0, func(c slowCluster) {
		c.Must(registry.Run(c.Ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("breaks", func(ctx context.Context) error {
				for _, pause := range []time.Duration{70 * time.Second, 130 * time.Second} {
					if err := env.Sleep(ctx, pause); err != nil {
						return err
					}
					c.networks[0].Disconnect(nodetest.ID(1), p2p.CodeShutdown)
				}
				return nil
			})
			_, err := join(c.cluster, 1)
			return err
		}))
	})
}
