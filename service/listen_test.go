package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

func TestNamedMemberServesBothFamiliesAndTransports(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	ctx := t.Context()
	c := Config{Dir: t.TempDir(), AlsoListen: []string{"/ip4/0.0.0.0/udp/7600/quic-v1"}, Authorize: func(ID) Access { return WriteAccess }}
	id, err := Init(c.Dir)
	require.NoError(t, err)
	c.Peers = []string{"/dns/localhost/tcp/7600/p2p/" + string(id)}
	r, err := Open(ctx, nil, c, memoryTally{NewMap[string, int]()})
	require.NoError(t, err)
	defer r.Close(ctx)
	addresses := r.Node().Addresses()
	require.Len(t, addresses, 4)
	for _, address := range addresses {
		client, err := Dial[increment, counted](ctx, nil, ClientConfig{Dir: t.TempDir(), Peers: []string{address}})
		require.NoError(t, err)
		_, err = client.Propose(ctx, increment{Name: "n"})
		require.NoError(t, err)
		require.NoError(t, client.Close(ctx))
	}
}
