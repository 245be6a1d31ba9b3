package cli

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

func TestNodesListenAndDialOnBothTransports(t *testing.T) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		open := func(seed byte, also ...string) *libp2p.Network {
			o := startOptions{settings: settings{Listen: "/ip4/127.0.0.1/tcp/0", AlsoListen: also}}
			o.config.Key = sign.KeyFromSeed([32]byte{seed})
			network, err := o.openNetwork(s)
			require.NoError(t, err)
			return network
		}
		addresses := open(9, "/ip4/127.0.0.1/udp/0/quic-v1").Addrs()
		require.Len(t, addresses, 2)
		for i, address := range addresses {
			_, err := open(byte(i+1)).Connect(ctx, address)
			require.NoError(t, err)
		}
		return nil
	}))
}
