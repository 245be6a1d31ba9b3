package libp2p_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// The host has the limits of a service. Each stream could hold half a mebibyte.
func TestTwentyStrangersHoldFewStreamsWithoutAProtocol(t *testing.T) {
	const strangers, each = 20, 150
	inVirtualTime(t, time.Millisecond, func(t *testing.T, _ *internet) {
		scope(t, func(ctx context.Context, s *registry.Scope) {
			host := func(i byte) node {
				return newNode(t, s, libp2p.HostConfig{Key: key(i), PeersMax: 1024, StreamsPeerMax: 4096}, libp2p.Config{})
			}
			at, client := host(100), host(101)
			for i := range byte(strangers) {
				conn := raw(t, ctx, host(i), at)
				for range each {
					stream, err := conn.NewStream(ctx)
					require.NoError(t, err)
					_, _ = stream.Write([]byte("\x13/multi")) // fails if the stream is already reset
				}
			}
			require.NoError(t, env.Sleep(ctx, time.Second))
			require.GreaterOrEqual(t, holds(t, at).NumStreamsInbound, 1024)
			require.LessOrEqual(t, holds(t, at).NumStreamsInbound, 1024+strangers*32)
			require.ErrorContains(t, stm.Do(ctx, at.LimitReached), "without a protocol, limit for public peers is 1024")

			for range 100 { // streams that have a protocol do not count
				pair(t, ctx, client, at)
			}
			require.NoError(t, env.Sleep(ctx, 10*time.Second))
			require.Equal(t, 100, holds(t, at).NumStreamsInbound)
		})
	})
}

func TestStreamCountsUntilItHasAProtocolOrEnds(t *testing.T) {
	scope(t, func(_ context.Context, s *registry.Scope) {
		at := newNode(t, s, libp2p.HostConfig{Key: key(1), StreamsPeerMax: 2000}, libp2p.Config{})
		needed := newNode(t, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{})
		var streams []network.StreamManagementScope
		open := func(id peer.ID) int {
			return fill(func(int) (any, error) {
				stream, err := at.host.Network().ResourceManager().OpenStream(id, network.DirInbound)
				streams = append(streams, stream)
				return stream, err
			})
		}
		require.Equal(t, 1024, open("first"))
		require.NoError(t, streams[0].SetProtocol(echoID))
		streams[1].Done()
		require.Equal(t, 2, open("first"))
		streams[0].Done()
		streams[1].Done()
		require.Zero(t, open("first"), "no stream is given back twice")
		for i := range 3 {
			require.Equal(t, 32, open(peer.ID(fmt.Sprint(i))))
		}
		at.Retain([]p2p.PeerID{needed.Self()}, nil)
		require.Equal(t, 2000, open(needed.host.ID()))
	})
}
