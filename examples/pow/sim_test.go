package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The simulated network has the limits of libp2p here, which the campaign's lacks. More words pass
// than it has streams, so a session that is opened for each and never closed would show.
func TestWordsPassWithinTheLimitsOfLibp2p(t *testing.T) {
	const streams = 32
	report := sim.Run(1, func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(ctx, time.Hour)
		defer cancel()
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			net := simnet.New(simnet.Config{Latency: 10 * time.Millisecond})
			var nodes []*node
			for _, id := range []p2p.PeerID{"a", "b"} {
				n, err := start(ctx, s, store.NewMemory())
				if err != nil {
					return err
				}
				network, err := net.Join(ctx, id, simnet.NodeConfig{Protocols: []string{}, StreamsPeerMax: streams})
				if err != nil {
					return err
				}
				s.Go("mesh", func(ctx context.Context) error {
					return mesh.Run(ctx, mesh.Config{Network: network, Sessions: n.sessions, Dial: []string{"a"}})
				})
				nodes = append(nodes, n)
			}
			for i := range streams + 1 {
				if _, err := nodes[0].pool.Submit(ctx, fmt.Append(nil, "word", i)); err != nil {
					return err
				}
				err := stm.Do(ctx, func(tx *stm.Tx) error {
					for _, n := range nodes {
						tx.Check(len(n.chain.Selection(tx).State) > i)
					}
					return nil
				})
				if err != nil {
					return fmt.Errorf("word %d: %w", i, err)
				}
			}
			return nil
		})
	})
	require.NoError(t, report.Err)
}
