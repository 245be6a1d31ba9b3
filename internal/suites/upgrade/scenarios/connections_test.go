//go:build wide

package scenarios

import (
	"context"
	"crypto/ed25519"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Places for validators come on top of a host's limits.
func TestHostKeepsAsManyPublicPeersAsItsLimitsAllow(t *testing.T) {
	const peers, protocol = 8, "/scenario/1"
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		bind := func(i int) *libp2p.Network {
			seed := keyOf(i).Seed()
			h, err := libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(seed[:]), PeersMax: peers / 2, SubnetPeersMax: peers, Local: true})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, h.Close()) })
			network, err := libp2p.Bind(s, h, libp2p.Config{Protocols: []string{protocol}})
			require.NoError(t, err)
			return network
		}
		full := bind(peers)
		if network, ok := p2p.Network(full).(interface{ Retain(_, _ []p2p.PeerID) }); ok {
			network.Retain(nil, nil)
		}
		for i := range peers {
			visitor := bind(i)
			id, err := visitor.Connect(ctx, full.Addrs()[0])
			require.NoError(t, err)
			_, err = visitor.Open(ctx, id, protocol)
			require.NoError(t, err)
			_, err = full.Accept(ctx)
			require.NoError(t, err)
		}
		connected, err := stm.Query(ctx, full.Connected)
		require.Len(t, connected, peers)
		return err
	}))
}
