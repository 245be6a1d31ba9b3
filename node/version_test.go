package node_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/txsubmission"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// txSessions records the transaction sessions that a node opens.
type txSessions struct {
	node.Network
	opened *[]string
}

func (n txSessions) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	if strings.Contains(protocol, txsubmission.Protocol().Name) {
		*n.opened = append(*n.opened, protocol)
	}
	return n.Network.Open(ctx, peer, protocol)
}

func TestTransactionsArePulledInTheSharedVersion(t *testing.T) {
	v1, v2 := txsubmission.Protocol().ID(), txsubmission.ProtocolV2().ID()
	for version, want := range map[uint16]string{4: v1, 5: v1, 6: v1, 7: v2} {
		var opened []string
		r := sim.Run(1, func(ctx context.Context) error {
			return scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
				w := newWorld(ctx, 2)
				var nodes []*replica
				for i, dials := range [][]int{nil, {0}} {
					cfg, err := w.config(ctx, i, dials...)
					if err != nil {
						return err
					}
					cfg.Network = txSessions{cfg.Network, &opened}
					n, err := node.Start(ctx, s, cfg)
					if err != nil {
						return err
					}
					nodes = append(nodes, n)
					if i == 0 {
						n.OfferUpTo(version)
					}
				}
				if _, err := agree(ctx, nodes, 4); err != nil {
					return err
				}
				return w.undisturbed(ctx)
			})
		})
		require.NoError(t, r.Err, "version %d", version)
		require.Equal(t, []string{want, want}, opened, "version %d: one lasting session in each direction", version)
	}
}
