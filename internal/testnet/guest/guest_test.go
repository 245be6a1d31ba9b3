package guest

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

const (
	ours   = "/example/1"
	theirs = "/synod/keepalive/1"
)

func newHost(t *testing.T, seed byte) host.Host {
	h, err := libp2p.NewHost(libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))})
	require.NoError(t, err)
	t.Cleanup(func() { _ = h.Close() })
	return h
}

// newPair returns the lender of a host that serves a protocol of the node, and a connected peer.
func newPair(t *testing.T) (*Lender, host.Host) {
	node, peer := newHost(t, 1), newHost(t, 2)
	node.SetStreamHandler(theirs, answer("node"))
	require.NoError(t, peer.Connect(t.Context(), *host.InfoFromHost(node)))
	return NewLender(node), peer
}

// answer writes a word of four bytes, and leaves the stream open.
func answer(word string) network.StreamHandler {
	return func(s network.Stream) { _, _ = io.WriteString(s, word) }
}

func ask(t *testing.T, from, to host.Host, id protocol.ID) (network.Stream, string, error) {
	s, err := from.NewStream(t.Context(), to.ID(), id)
	if err != nil {
		return nil, "", err
	}
	word := make([]byte, 4)
	_, err = io.ReadFull(s, word)
	return s, string(word), err
}

func requireAnswer(t *testing.T, from, to host.Host, id protocol.ID, want string) network.Stream {
	t.Helper()
	s, word, err := ask(t, from, to, id)
	require.NoError(t, err)
	require.Equal(t, want, word)
	return s
}

// borrow runs f with a guest, and returns the error of its scope.
func borrow(t *testing.T, l *Lender, f func(ctx context.Context, h host.Host)) error {
	return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		h, err := l.Lend(s)
		require.NoError(t, err)
		f(ctx, h)
		return nil
	})
}

func TestAllThatAGuestHasRegisteredEndsWithItsScope(t *testing.T) {
	l, peer := newPair(t)
	peer.SetStreamHandler(ours, answer("peer"))
	connected := make(chan network.Conn, 8)
	for start := range byte(2) {
		var inbound, outbound network.Stream
		var ended host.Host
		var events event.Subscription
		require.NoError(t, borrow(t, l, func(_ context.Context, h host.Host) {
			ended = h
			h.SetStreamHandler(ours, answer("ours"))
			h.Mux().AddHandler("/mux/1", func(protocol.ID, io.ReadWriteCloser) error { return nil })
			h.Network().Notify(&network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) { connected <- c }})
			var err error
			events, err = h.EventBus().Subscribe(new(event.EvtPeerConnectednessChanged))
			require.NoError(t, err)

			newcomer := newHost(t, 10+start)
			require.NoError(t, h.Connect(t.Context(), *host.InfoFromHost(newcomer)))
			require.Equal(t, newcomer.ID(), (<-connected).RemotePeer())
			require.Empty(t, connected, "the notifiee of the first start has ended")
			for e := range events.Out() {
				if e.(event.EvtPeerConnectednessChanged).Peer == newcomer.ID() {
					break
				}
			}
			inbound, outbound = requireAnswer(t, newcomer, h, ours, "ours"), requireAnswer(t, h, peer, ours, "peer")
		}))
		for _, s := range []network.Stream{inbound, outbound} {
			_, err := s.Read(make([]byte, 1))
			require.ErrorIs(t, err, network.ErrReset)
		}
		ended.SetStreamHandler(ours, answer("late"))
		require.NotContains(t, l.host.Mux().Protocols(), protocol.ID(ours))
		require.NotContains(t, l.host.Mux().Protocols(), protocol.ID("/mux/1"))
		_, err := ended.NewStream(t.Context(), peer.ID(), ours)
		require.ErrorIs(t, err, errEnded)
		select {
		case e := <-events.Out():
			t.Fatalf("the subscription gives %v after its scope", e)
		default:
		}
		require.NoError(t, events.Close())
	}
}

func TestAGuestClosesNothingOfTheNode(t *testing.T) {
	l, peer := newPair(t)
	require.NoError(t, borrow(t, l, func(_ context.Context, h host.Host) {
		_, certified := peerstore.GetCertifiedAddrBook(h.Peerstore())
		require.True(t, certified)
		h.RemoveStreamHandler(theirs)
		h.Mux().RemoveHandler(theirs)
		h.SetStreamHandlerMatch(ours, func(protocol.ID) bool { return true }, answer("ours"))
		l.host.SetStreamHandler("/synod/later/1", answer("node"))
		requireAnswer(t, peer, h, "/synod/later/1", "node")
		_, err := h.NewStream(t.Context(), peer.ID(), theirs)
		require.ErrorContains(t, err, "is the node's own")
		require.Error(t, h.Network().ClosePeer(peer.ID()))
		require.Error(t, h.Network().Listen(h.Addrs()...))
		for _, part := range []io.Closer{h.Peerstore(), h.Network(), h} {
			require.NoError(t, part.Close())
		}
	}))
	require.Equal(t, network.Connected, l.host.Network().Connectedness(peer.ID()))
	requireAnswer(t, peer, l.host, theirs, "node")
}

func TestAMistakeFailsOnlyItsGuest(t *testing.T) {
	l, peer := newPair(t)
	require.NoError(t, borrow(t, l, func(_ context.Context, first host.Host) {
		first.SetStreamHandler(ours, answer("ours"))
		for failure, mistake := range map[string]func(host.Host){
			"is the node's own":          func(h host.Host) { h.SetStreamHandler(theirs, answer("mine")) },
			"/ipfs/id/1.0.0 belongs to":  func(h host.Host) { h.Mux().AddHandler("/ipfs/id/1.0.0", nil) },
			"/example/1 belongs to":      func(h host.Host) { h.SetStreamHandler(ours, answer("mine")) },
			"replace the stream handler": func(h host.Host) { h.Network().SetStreamHandler(answer("mine")) },
			"planted in a handler": func(h host.Host) {
				h.SetStreamHandler("/panic/1", func(network.Stream) { panic("planted in a handler") })
				s, err := peer.NewStream(t.Context(), h.ID(), "/panic/1")
				require.NoError(t, err)
				_, _ = s.Write([]byte{0})
			},
			"planted in a notifiee": func(h host.Host) {
				h.Network().Notify(&network.NotifyBundle{ConnectedF: func(network.Network, network.Conn) { panic("planted in a notifiee") }})
				require.NoError(t, newHost(t, 3).Connect(t.Context(), *host.InfoFromHost(h)))
			},
		} {
			require.ErrorContains(t, borrow(t, l, func(ctx context.Context, h host.Host) {
				mistake(h)
				<-ctx.Done()
			}), failure)
			requireAnswer(t, peer, l.host, theirs, "node")
			requireAnswer(t, peer, l.host, ours, "ours")
		}
	}))
}

func TestGuestsShareALimitOnStreams(t *testing.T) {
	l, peer := newPair(t)
	peer.SetStreamHandler(ours, answer("peer"))
	require.NoError(t, borrow(t, l, func(_ context.Context, first host.Host) {
		first.SetStreamHandler(ours, answer("ours"))
		var last network.Stream
		for range StreamsPeerMax {
			requireAnswer(t, peer, first, ours, "ours")
			last = requireAnswer(t, first, peer, ours, "peer")
		}
		_, _, err := ask(t, peer, first, ours)
		require.ErrorIs(t, err, network.ErrReset)
		requireAnswer(t, peer, first, theirs, "node")

		require.NoError(t, borrow(t, l, func(_ context.Context, second host.Host) {
			_, _, err := ask(t, second, peer, ours)
			require.ErrorIs(t, err, network.ErrResourceLimitExceeded)
			require.NoError(t, last.Close())
			requireAnswer(t, second, peer, ours, "peer")
		}))
	}))
}

// busHost has nothing but an event bus.
type busHost struct {
	host.Host
	bus event.Bus
}

func (h busHost) EventBus() event.Bus { return h.bus }

func TestAnUnreadSubscriptionFailsItsGuestAndFreesTheBus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bus := eventbus.NewBus()
		emitter, err := bus.Emitter(new(event.EvtPeerConnectednessChanged))
		require.NoError(t, err)
		began := time.Now()
		require.ErrorContains(t, borrow(t, NewLender(busHost{bus: bus}), func(ctx context.Context, h host.Host) {
			_, err := h.EventBus().Subscribe(new(event.EvtPeerConnectednessChanged))
			require.NoError(t, err)
			for range 100 {
				require.NoError(t, emitter.Emit(event.EvtPeerConnectednessChanged{}))
			}
			<-ctx.Done()
		}), "has not been read for 10s")
		require.Equal(t, unreadMax, time.Since(began))
	})
}
