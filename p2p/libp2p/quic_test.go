package libp2p_test

import (
	"context"
	"crypto/tls"
	"io"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/quic-go/quic-go"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

// If this fails after an update of go-libp2p, find where its ConnManager now keeps the listeners' configuration.
func TestListenersOfGoLibp2pCanBeConfigured(t *testing.T) {
	manager, err := quicreuse.NewConnManager(quic.StatelessResetKey{}, quic.TokenGeneratorKey{})
	require.NoError(t, err)
	defer manager.Close()
	require.NoError(t, libp2p.LimitQUIC(libp2p.HostConfig{Listen: udpAddr(0), StreamsPeerMax: 32}, manager.ClientConfig(), manager))
}

func TestOnlyAQUICListenerNeedsThePrivateField(t *testing.T) {
	for name, manager := range map[string]any{
		"renamed": &struct{ listenerConfig *quic.Config }{new(quic.Config)},
		"retyped": &struct{ serverConfig *tls.Config }{new(tls.Config)},
		"unset":   &struct{ serverConfig *quic.Config }{nil},
	} {
		limit := func(c libp2p.HostConfig) error { return libp2p.LimitQUIC(c, new(quic.Config), manager) }
		require.ErrorContains(t, limit(libp2p.HostConfig{Listen: udpAddr(0)}), "version of go-libp2p", name)
		require.Error(t, limit(libp2p.HostConfig{Listen: tcpAddr(0), AlsoListen: []string{udpAddr(0)}}), name)
		require.NoError(t, limit(libp2p.HostConfig{Listen: tcpAddr(0), DialBoth: true}), name)
	}
}

// inEachRole runs f with two connected hosts on QUIC. ours is first the listener and then the dialler, since
// go-libp2p configures those separately.
func inEachRole(t *testing.T, c libp2p.HostConfig, f func(t *testing.T, ctx context.Context, s *registry.Scope, ours, theirs node)) {
	for _, role := range []string{"listener", "dialler"} {
		t.Run(role, func(t *testing.T) {
			inVirtualTime(t, 25*time.Millisecond, func(t *testing.T, _ *internet) {
				scope(t, func(ctx context.Context, s *registry.Scope) {
					c.Key = key(1)
					ours := newNode(t, s, c, libp2p.Config{})
					theirs := newNode(t, s, libp2p.HostConfig{Key: key(2), StreamsPeerMax: 1000}, libp2p.Config{})
					if role == "listener" {
						mustConnect(t, ctx, theirs, ours)
					} else {
						mustConnect(t, ctx, ours, theirs)
					}
					require.NoError(t, env.Sleep(ctx, time.Second)) // identify ends
					f(t, ctx, s, ours, theirs)
				})
			})
		})
	}
}

// send starts to write so many bytes, and requires that the other end can read the first of them.
func send(t *testing.T, s *registry.Scope, from, to p2p.Stream, written, read int) {
	s.Go("write", func(context.Context) error {
		_, _ = from.Write(make([]byte, written)) // the reader judges
		return nil
	})
	require.NoError(t, to.SetReadDeadline(time.Now().Add(20*time.Second)))
	_, err := io.CopyN(io.Discard, to, int64(read))
	require.NoError(t, err)
}

// Each stream is read at full speed before it pauses, so that its window has grown.
func TestLastStreamMovesWhenAllOthersHavePaused(t *testing.T) {
	const streams = 3 // in each direction
	inEachRole(t, libp2p.HostConfig{StreamsPeerMax: streams}, func(t *testing.T, ctx context.Context, s *registry.Scope, ours, theirs node) {
		for i := range 2 * streams {
			var sender, receiver p2p.Stream
			if i < streams {
				sender, receiver = pair(t, ctx, theirs, ours)
			} else {
				receiver, sender = pair(t, ctx, ours, theirs)
			}
			defer sender.Reset(0)
			if i < 2*streams-1 {
				send(t, s, sender, receiver, 6<<20, 2<<20)
			} else {
				send(t, s, sender, receiver, 10<<20, 10<<20) // more than the connection's window
			}
		}
	})
}

func TestConnectionWindowDoesNotGrowWithManyStreams(t *testing.T) {
	window := func(streams int) uint64 {
		var c quic.Config
		require.NoError(t, libp2p.LimitQUIC(libp2p.HostConfig{StreamsPeerMax: streams}, &c, new(struct{})))
		return c.MaxConnectionReceiveWindow
	}
	require.GreaterOrEqual(t, window(32)*3/4, uint64(64<<20), "64 paused streams leave a quarter free")
	require.Equal(t, window(32), window(4096))
	require.LessOrEqual(t, window(4096), uint64(87<<20))
}

func TestQUICGrantsAsManyStreamsAsTCP(t *testing.T) {
	const streams = 300
	inEachRole(t, libp2p.HostConfig{StreamsPeerMax: streams}, func(t *testing.T, ctx context.Context, _ *registry.Scope, ours, theirs node) {
		for range streams {
			pair(t, ctx, theirs, ours)
		}
		surplus, err := theirs.Open(ctx, ours.Self(), echoID)
		require.NoError(t, err)
		_, err = surplus.Read(make([]byte, 1))
		require.Equal(t, &p2p.ResetError{Code: p2p.CodeLimit, Remote: true}, err)
	})
}

// A stream that we have reset keeps its unread bytes until the peer confirms the reset. The resource
// manager no longer counts it then, so only the grant bounds how many of them a peer can open.
func TestQUICGrantsNoMoreStreamsThanTCP(t *testing.T) {
	inEachRole(t, libp2p.HostConfig{}, func(t *testing.T, ctx context.Context, _ *registry.Scope, ours, theirs node) {
		var conn *quic.Conn
		require.True(t, theirs.Conns(ctx, ours.Self())[0].As(&conn))
		require.Equal(t, 64, fill(func(int) (any, error) { return conn.OpenStream() }))
	})
}

func TestQUICGrantsNoStreamThatNobodyWouldRead(t *testing.T) {
	inEachRole(t, libp2p.HostConfig{}, func(t *testing.T, ctx context.Context, _ *registry.Scope, ours, theirs node) {
		var conn *quic.Conn
		require.True(t, theirs.Conns(ctx, ours.Self())[0].As(&conn))
		_, err := conn.OpenUniStream()
		require.ErrorContains(t, err, "too many open streams")
	})
}

// Hosts of v0.8.0 have go-libp2p's limits too.
func TestQUICWorksWithTheLimitsOfGoLibp2p(t *testing.T) {
	for _, dials := range []bool{false, true} {
		inVirtualTime(t, time.Millisecond, func(t *testing.T, net *internet) {
			scope(t, func(ctx context.Context, s *registry.Scope) {
				a, b := net.stockNode(t, s), newNode(t, s, libp2p.HostConfig{Key: key(1)}, libp2p.Config{})
				if dials {
					a, b = b, a
				}
				sa, sb := talking(t, ctx, a, b)
				send(t, s, sa, sb, 2<<20, 2<<20)
				send(t, s, sb, sa, 2<<20, 2<<20)
			})
		})
	}
}

func TestProbeKeepsAConnectionOnWhichQUICGrantsNoStream(t *testing.T) {
	inVirtualTime(t, time.Millisecond, func(t *testing.T, net *internet) {
		scope(t, func(ctx context.Context, s *registry.Scope) {
			a := newNode(t, s, libp2p.HostConfig{Key: key(1), StreamsPeerMax: 1000}, libp2p.Config{})
			b := newNode(t, s, libp2p.HostConfig{Key: key(2), StreamsPeerMax: 128}, libp2p.Config{}) // it grants 256
			sa, sb := talking(t, ctx, a, b)
			require.NoError(t, env.Sleep(ctx, time.Second)) // identify ends
			var conn *quic.Conn
			require.True(t, a.Conns(ctx, b.Self())[0].As(&conn))
			require.Equal(t, 255, fill(func(int) (any, error) { return conn.OpenStream() }))
			require.NoError(t, env.Sleep(ctx, time.Second))

			probe := sa.(p2p.Prober).Probe
			require.ErrorContains(t, probe(), "granted no stream", "an idle connection shows nothing")
			s.Go("write", func(ctx context.Context) error {
				defer func() { _, _ = sb.Write([]byte("!")) }()
				return env.Sleep(ctx, time.Second)
			})
			require.NoError(t, probe(), "a packet is an answer")
			read(t, sa, "!")

			net.Partition(1)
			require.ErrorIs(t, gone(t, ctx, sa), p2p.ErrGone)
		})
	})
}
