package libp2p

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

func cidOf(name byte) p2p.PeerID { return p2p.PeerID(peer.ToCid(rawID(name)).String()) }

// connectTo returns a call of Connect. Unless line is empty, its dial gives that connection.
func (m *mockHost) connectTo(ctx context.Context, name byte, line string) func() error {
	if line != "" {
		m.dial = func(context.Context) (network.Conn, error) { return m.conn(line), nil }
	}
	return func() error {
		_, err := m.net.Connect(ctx, "/ip4/127.0.0.1/tcp/1/p2p/"+string(textID(name)))
		return err
	}
}

func TestHowLongConnectWaitsForAnotherConnection(t *testing.T) {
	for _, c := range []struct {
		line    string
		closed  network.ConnErrorCode // by the peer, at once
		punches bool
		wait    time.Duration
	}{
		{"a out", 0x1003, false, 0},
		{"a out", 0x1004, false, 5 * time.Second}, // supplanted
		{"a out limited", 0, false, 0},
		{"a out limited", 0, true, 15 * time.Second},
	} {
		for _, then := range []string{"nothing", "another", "the end"} {
			onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
				if c.punches {
					m.SetStreamHandler(holepunch.Protocol, nil)
				}
				m.dial = func(context.Context) (network.Conn, error) {
					conn := m.conn(c.line)
					if c.closed != 0 {
						conn.end(c.closed, true)
					}
					return conn, nil
				}
				began := time.Now()
				result := begin(m.connectTo(t.Context(), 'a', ""))
				switch then {
				case "nothing":
					require.ErrorIs(t, <-result, ErrUnreachable)
					require.Equal(t, c.wait, time.Since(began), c)
				case "another":
					m.connect("a2")
					require.Equal(t, c.wait > 0, <-result == nil, c)
				case "the end":
					m.stop()
					require.Error(t, <-result)
					require.Zero(t, time.Since(began))
				}
			})
		}
	}
}

func TestFailedDialNamesWhatHappenedMeanwhile(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		failure, cause := errors.New("failure"), errors.New("cause")
		dial := func(err error, meanwhile func()) error {
			m.dial = func(context.Context) (network.Conn, error) {
				meanwhile()
				return nil, err
			}
			return m.connectTo(ctx, 'a', "")()
		}
		require.ErrorIs(t, dial(failure, func() {}), failure)
		require.ErrorIs(t, dial(&swarm.DialError{Cause: swarm.ErrGaterDisallowedConnection}, func() {}), ErrRefused)
		require.ErrorContains(t, dial(&swarm.DialError{Cause: swarm.ErrNoGoodAddresses}, func() {}), "link-local addresses are not dialled")
		require.ErrorIs(t, dial(&swarm.DialError{Cause: failure}, func() {}), failure)
		require.ErrorIs(t, dial(failure, func() { m.refuses.Store(true) }), ErrRefused)
		require.ErrorIs(t, dial(failure, func() { t.Error("a refused peer is dialled") }), ErrRefused)
		m.refuses.Store(false)
		require.ErrorIs(t, dial(failure, func() { cancel(cause) }), cause)
		m.connect("a")
		m.dial = nil // a connected peer is not dialled
		require.NoError(t, m.connectTo(t.Context(), 'a', "")())
	})
}

func TestOnlyADirectAddressForcesADirectDial(t *testing.T) {
	onMock(t, 0, func(t *testing.T, m *mockHost) {
		for addr, want := range map[string]bool{"/ip4/127.0.0.1/tcp/1": true, "/dnsaddr/localhost": false, "/ip4/127.0.0.1/tcp/1/p2p-circuit": false} {
			forced, _ := network.GetForceDirectDial(m.net.withoutBackoff(t.Context(), rawID('a'), ma.StringCast(addr)))
			require.Equal(t, want, forced, addr)
		}
	})
	for _, addr := range []string{"/ip4/127.0.0.1/tcp/1/p2p/" + string(textID('a')), "/p2p-circuit"} {
		_, ok := relayOf(ma.StringCast(addr))
		require.False(t, ok, addr)
	}
}

func TestFailedOpenFreesItsStream(t *testing.T) {
	cause := errors.New("cause")
	for _, c := range []struct {
		line          string
		timeout, took time.Duration
		err           error
		want          string
	}{
		{"a full", time.Hour, 0, network.ErrResourceLimitExceeded, ""},
		{"a crowded", time.Hour, 0, network.ErrResourceLimitExceeded, "open a, reset a 1002"},
		{"a deaf", time.Hour, 10 * time.Second, os.ErrDeadlineExceeded, "open a, reset a 1007"},
		{"a deaf", time.Second, time.Second, cause, "open a, reset a 1007"},
		{"a", 0, 0, cause, ""},
	} {
		onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
			m.connect(c.line)
			ctx, cancel := context.WithTimeoutCause(t.Context(), c.timeout, cause)
			defer cancel()
			began := time.Now()
			s, err := m.net.Open(ctx, textID('a'), mockProtocol)
			require.True(t, s == nil)
			require.ErrorIs(t, err, c.err)
			require.Equal(t, c.took, time.Since(began), c)
			require.Equal(t, c.want, m.did(0), c)
		})
	}
}

func TestOpenedStreamOutlivesTheLimitsOfOpen(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("a silent")
		ctx, cancel := context.WithCancel(t.Context())
		s, err := m.net.Open(ctx, textID('a'), mockProtocol)
		cancel()
		require.NoError(t, err)
		time.Sleep(time.Minute)
		_, err = s.Write([]byte("x"))
		require.NoError(t, err)
	})
}

func TestOpenOnAConnectionThatHasJustEndedSaysWhy(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("a").why.Store(&network.ConnError{ErrorCode: 0x1003, Remote: true})
		_, err := m.net.Open(t.Context(), textID('a'), mockProtocol)
		var gone *GoneError
		require.ErrorAs(t, err, &gone)
		require.Equal(t, p2p.CodeViolation, gone.Code)
	})
}

func TestDialClearsTheBackOffOfItsRelayToo(t *testing.T) {
	h, err := NewHost(completed(t, HostConfig{Listen: "none"}))
	require.NoError(t, err)
	defer h.Close()
	backoff, at := h.Network().(*swarm.Swarm).Backoff(), ma.StringCast("/ip4/127.0.0.1/tcp/1")
	backoff.AddBackoff(rawID('r'), at)
	circuit := at.Encapsulate(ma.StringCast("/p2p/" + string(textID('r')) + "/p2p-circuit"))
	(&Network{host: h}).withoutBackoff(t.Context(), rawID('a'), circuit)
	require.False(t, backoff.Backoff(rawID('r'), at))
}
