package libp2p_test

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// takePlace asks only the resource manager: no packet is sent.
func takePlace(at node, dir network.Direction, ip string) (network.ConnManagementScope, error) {
	return at.host.Network().ResourceManager().OpenConnection(dir, true, ma.StringCast("/ip4/"+ip+"/tcp/1"))
}

// visit takes a place for a peer, and gives it back.
func visit(at node, dir network.Direction, ip string, id peer.ID) error {
	place, err := takePlace(at, dir, ip)
	if err != nil {
		return err
	}
	defer place.Done()
	return place.SetPeer(id)
}

// fill returns how often take succeeds in a row.
func fill[T any](take func(i int) (T, error)) (count int) {
	for ; count < 10_000; count++ {
		if _, err := take(count); err != nil {
			break
		}
	}
	return count
}

func TestHandshakesAreReserved(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, _ *registry.Scope, at, needed node) {
		const in, out = network.DirInbound, network.DirOutbound
		id := needed.host.ID()
		first, err := takePlace(at, in, "203.0.113.1")
		require.NoError(t, err)
		require.NoError(t, first.SetPeer(id))
		at.Retain([]p2p.PeerID{needed.Self()}, nil) // after its proof
		first.Done()
		require.NoError(t, stm.Do(ctx, at.LimitReached))

		silent := func(ip string) int { return fill(func(int) (any, error) { return takePlace(at, in, ip) }) }
		require.Equal(t, 16, silent("203.0.113.99"))
		require.ErrorContains(t, stm.Do(ctx, at.LimitReached), "16 handshakes from 203.0.113.0/24")
		require.Equal(t, 64-16, silent("10.0.0.1"))
		require.NoError(t, visit(at, out, "198.51.100.1", "public"))
		require.Error(t, visit(at, in, "198.51.100.1", id), "dialling a public peer exempts no address")
		require.NoError(t, visit(at, out, "203.0.113.2", id))
		for range 100 { // more than the rate allows
			require.NoError(t, visit(at, in, "203.0.113.1", id))
			require.NoError(t, visit(at, in, "203.0.113.2", id))
		}
		require.Error(t, visit(at, in, "203.0.113.1", "public"))
		require.Equal(t, 4, silent("203.0.113.2"))
		for i := range 20 {
			require.NoError(t, visit(at, out, fmt.Sprint("192.0.2.", i), id))
		}
		require.NoError(t, visit(at, in, "203.0.113.1", id), "rumours do not displace a proven address")
		at.Retain(nil, nil)
		require.Error(t, visit(at, in, "203.0.113.1", id))
	})
}

func TestStreamsAreReserved(t *testing.T) {
	for _, negotiate := range []bool{false, true} {
		two(t, libp2p.TCP, func(_ context.Context, _ *registry.Scope, at, needed node) {
			at.Retain([]p2p.PeerID{needed.Self()}, nil)
			for _, dir := range []network.Direction{network.DirInbound, network.DirOutbound} {
				streams := func(id peer.ID) int {
					return fill(func(int) (any, error) {
						s, err := at.host.Network().ResourceManager().OpenStream(id, dir)
						if err == nil && negotiate {
							err = s.SetProtocol(echoID)
						}
						return s, err
					})
				}
				for i := range 256 {
					streams(peer.ID(fmt.Sprint(i)))
				}
				require.Equal(t, 4, streams("newcomer"))
				require.Equal(t, 32, streams(needed.host.ID()))
			}
		})
	}
}

func TestQueueIsReserved(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, public, needed node) {
		at := newNode(t, s, libp2p.HostConfig{Key: key(3)}, libp2p.Config{QueueMax: 1})
		at.Retain([]p2p.PeerID{needed.Self()}, nil)
		for i, from := range []node{public, needed} {
			connectEventually(t, ctx, from, at)
			_, err := from.Open(ctx, at.Self(), echoID)
			require.NoError(t, err)
			settle(t, func() bool { return at.Queued(ctx) == i+1 })
		}
	})
}

func TestNeededPeerIsExemptFromABanOfItsPrefix(t *testing.T) {
	transports(t, func(t *testing.T, tr libp2p.Transport) {
		two(t, tr, func(ctx context.Context, s *registry.Scope, public, needed node) {
			at := newNode(t, s, libp2p.HostConfig{Key: key(3), Transport: tr, RefuseFrom: func(netip.Addr) bool { return true }}, libp2p.Config{})
			at.Retain([]p2p.PeerID{needed.Self()}, nil)
			pair(t, ctx, at, needed)
			at.Disconnect(needed.Self(), p2p.CodeShutdown)
			connected(t, ctx, needed)
			connectEventually(t, ctx, needed, at)

			_, err := at.Connect(ctx, public.addr)
			require.ErrorIs(t, err, libp2p.ErrRefused)
			require.ErrorIs(t, visit(at, network.DirInbound, "127.0.0.1", public.host.ID()), libp2p.ErrRefused)
			require.NoError(t, stm.Do(ctx, at.LimitReached))
		})
	})
}

func TestNewcomerDisplacesAPublicPeer(t *testing.T) {
	transports(t, func(t *testing.T, tr libp2p.Transport) {
		for _, fourPlaces := range []libp2p.HostConfig{{PeersMax: 2}, {SubnetPeersMax: 4, Local: true}} {
			scope(t, func(ctx context.Context, s *registry.Scope) {
				fourPlaces.Key = key(100)
				fourPlaces.Transport = tr
				at := newNode(t, s, fourPlaces, libp2p.Config{})
				var peers []node
				for i := range byte(7) {
					peers = append(peers, newNode(t, s, libp2p.HostConfig{Key: key(i), Transport: tr}, libp2p.Config{}))
				}
				ids := func(indexes ...int) (all []p2p.PeerID) {
					for _, i := range indexes {
						all = append(all, peers[i].Self())
					}
					slices.Sort(all)
					return all
				}
				at.Retain(ids(0), ids(2, 3, 4))
				for _, p := range peers[:5] {
					pair(t, ctx, p, at)
				}
				connected(t, ctx, at, ids(0, 1, 2, 3, 4)...)
				require.NoError(t, stm.Do(ctx, at.LimitReached))
				pair(t, ctx, peers[5], at)
				connected(t, ctx, at, ids(0, 2, 3, 4, 5)...)
				require.ErrorContains(t, stm.Do(ctx, at.LimitReached), "limit for public peers is 4")
				at.Retain(ids(0, 5), ids(2, 3, 4))
				pair(t, ctx, peers[6], at)
				connected(t, ctx, at, ids(0, 2, 3, 4, 5, 6)...)
			})
		}
	})
}

func TestSharedHostDisplacesNobody(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, first, second node) {
		at := newNode(t, s, libp2p.HostConfig{Key: key(3), SubnetPeersMax: 1, Local: true}, libp2p.Config{Ownership: libp2p.SharedHost})
		at.Retain(nil, nil)
		pair(t, ctx, first, at)
		_, err := second.Connect(ctx, at.addr)
		require.ErrorIs(t, err, libp2p.ErrUnreachable)
		connected(t, ctx, at, first.Self())
	})
}

func TestFewSilentPeersLeaveStreamsForOthers(t *testing.T) {
	two(t, libp2p.TCP, func(_ context.Context, _ *registry.Scope, at, _ node) {
		for i := range 16 {
			require.Equal(t, 32, fill(func(int) (any, error) {
				return at.host.Network().ResourceManager().OpenStream(peer.ID(fmt.Sprint(i)), network.DirInbound)
			}))
		}
	})
}

// Otherwise two validators in a full subnet could never meet.
func TestDialDisplacesAnInboundPeerOfItsSubnet(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, inbound, dialled node) {
		at := newNode(t, s, libp2p.HostConfig{Key: key(3), SubnetPeersMax: 1, Local: true}, libp2p.Config{})
		at.Retain(nil, nil)
		pair(t, ctx, inbound, at)
		_, err := at.Connect(ctx, dialled.addr)
		require.NoError(t, err)
		connected(t, ctx, at, dialled.Self())
		require.ErrorIs(t, visit(at, network.DirOutbound, "127.0.0.1", "another"), network.ErrResourceLimitExceeded)
	})
}

func TestFormerValidatorKeepsNoSparePlace(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, public, former node) {
		at := newNode(t, s, libp2p.HostConfig{Key: key(3), SubnetPeersMax: 1, Local: true}, libp2p.Config{})
		at.Retain([]p2p.PeerID{former.Self()}, nil)
		pair(t, ctx, public, at)
		pair(t, ctx, former, at)
		at.RetainFor("other", nil, []p2p.PeerID{former.Self()})
		require.Len(t, query(t, ctx, at.Connected), 2)
		at.Retain(nil, nil)
		require.Len(t, query(t, ctx, at.Connected), 1)
	})
}
