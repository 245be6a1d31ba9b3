package libp2p_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

func TestDisconnectSparesTheProgramsStreams(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		for _, a := range []node{stockNode(t, s, libp2p.Config{}), newNode(t, s, libp2p.HostConfig{Key: key(1)}, libp2p.Config{})} {
			b := stockNode(t, s, libp2p.Config{})
			mustConnect(t, ctx, a, b)
			program := programStream(t, ctx, a, b)
			for i := range 100 { // leaked streams would exceed the host's limit
				var sa, sb p2p.Stream
				if i%2 == 0 { // either side can resume
					sa, sb = talking(t, ctx, a, b)
				} else {
					sb, sa = talking(t, ctx, b, a)
				}
				a.Disconnect(b.Self(), p2p.CodeViolation)
				require.Empty(t, query(t, ctx, a.Connected))
				require.ErrorIs(t, gone(t, ctx, sa), p2p.ErrGone)
				_, err := sb.Read(make([]byte, 1))
				require.Equal(t, &p2p.ResetError{Code: p2p.CodeViolation, Remote: true}, err)
				sb.Reset(0)
				require.NoError(t, program())
			}
		}
	})
}

func TestExclusiveHostClosesConnections(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		a, b := stockNode(t, s, libp2p.Config{Ownership: libp2p.ExclusiveHost}), stockNode(t, s, libp2p.Config{})
		talking(t, ctx, a, b)
		program := programStream(t, ctx, a, b)
		a.Disconnect(b.Self(), p2p.CodeShutdown)
		connected(t, ctx, b)
		require.Error(t, program())
	})
}

func TestRefusedPeerKeepsTheProgramsStreams(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		var pardoned atomic.Bool
		a := stockNode(t, s, libp2p.Config{Refuse: func(p2p.PeerID) bool { return !pardoned.Load() }})
		b := stockNode(t, s, libp2p.Config{})
		stream, err := b.Open(ctx, mustConnect(t, ctx, b, a), echoID)
		require.NoError(t, err)
		program := programStream(t, ctx, b, a)
		_, err = stream.Read(make([]byte, 1))
		require.Equal(t, &p2p.ResetError{Code: p2p.Code(network.StreamGated), Remote: true}, err)
		require.Empty(t, query(t, ctx, a.Connected))
		pardoned.Store(true)
		talking(t, ctx, b, a)
		require.NoError(t, program())
	})
}

// A peer restarts while its old connection still looks open.
func TestUnansweredProbeEndsOnlyOurStreams(t *testing.T) {
	inVirtualTime(t, time.Millisecond, leaveProbeUnanswered)
}

func leaveProbeUnanswered(t *testing.T, net *internet) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		a, before := net.stockNode(t, s), newNode(t, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{})
		stale, _ := talking(t, ctx, a, before)
		program := programStream(t, ctx, a, before)
		before.host.Network().SetStreamHandler(func(network.Stream) {})
		after := newNode(t, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{})
		talking(t, ctx, after, a)
		talking(t, ctx, a, after)
		require.ErrorContains(t, gone(t, ctx, stale), "does not answer")
		require.NoError(t, program())

		require.NoError(t, after.host.Close())
		connected(t, ctx, a)
		_, err := a.Connect(ctx, before.addr)
		require.ErrorIs(t, err, libp2p.ErrUnreachable)
		require.NoError(t, program())
	})
}

func TestBindWithOwnershipReplacesNoHandler(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, a, b node) {
		_, err := libp2p.Bind(s, b.host, libp2p.Config{Protocols: []string{echoID}, Ownership: libp2p.SharedHost})
		require.ErrorContains(t, err, "already has a handler for "+echoID)
		talking(t, ctx, a, b)
	})
}

func TestBindReplacesAPlaceholderByDefault(t *testing.T) {
	scope(t, func(ctx context.Context, s *registry.Scope) {
		h := stockHost(t, tcpAddr(0))
		h.SetStreamHandler(echoID, func(s network.Stream) { _ = s.Reset() })
		talking(t, ctx, stockNode(t, s, libp2p.Config{}), bound(t, s, h, libp2p.Config{}))
	})
}

func TestDisconnectSparesAnotherNetwork(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, _ *registry.Scope, a, b node) {
		for range 2 { // the second round binds the same protocol again
			require.NoError(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				other := bound(t, s, a.host, libp2p.Config{Protocols: []string{"/other/1"}, Ownership: libp2p.SharedHost})
				for _, order := range [][2]node{{a, other}, {other, a}} {
					ours, theirs := talking(t, ctx, order[0], b)
					talking(t, ctx, order[1], b)
					order[1].Disconnect(b.Self(), p2p.CodeViolation)
					talking(t, ctx, order[1], b) // waits for a connection that is being closed
					write(t, ours, "x")
					read(t, theirs, "x")
				}
				return nil
			}))
		}
	})
}

func TestEveryNetworkOfAHostSeesResets(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, s *registry.Scope, a, b node) {
		all := []node{a}
		for i := range 2 {
			all = append(all, bound(t, s, a.host, libp2p.Config{Protocols: []string{fmt.Sprint("/other/", i)}}))
		}
		for _, n := range all {
			ours, theirs := talking(t, ctx, n, b)
			ours.Watch()
			theirs.Reset(p2p.CodeShutdown)
			require.Equal(t, &p2p.ResetError{Code: p2p.CodeShutdown, Remote: true}, gone(t, ctx, ours))
		}
	})
}

func TestProbeAtOurLimitKeepsTheConnection(t *testing.T) {
	two(t, libp2p.TCP, func(ctx context.Context, _ *registry.Scope, a, b node) {
		sa, sb := talking(t, ctx, a, b)
		var held []network.StreamManagementScope
		settle(t, func() bool { // all but sa, once identify has freed its own
			if slot, err := a.host.Network().ResourceManager().OpenStream(b.host.ID(), network.DirOutbound); err == nil {
				held = append(held, slot)
			}
			return len(held) == 31
		})
		require.ErrorIs(t, sa.(p2p.Prober).Probe(), network.ErrResourceLimitExceeded)
		write(t, sa, "x")
		read(t, sb, "x")
		for _, slot := range held {
			slot.Done()
		}
		require.NoError(t, sa.(p2p.Prober).Probe())
	})
}
