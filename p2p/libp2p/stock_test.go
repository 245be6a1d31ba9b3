package libp2p_test

import (
	"context"
	"io"
	"testing"
	"time"

	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// stockHost returns a host of go-libp2p's own constructor.
func stockHost(t *testing.T, listen string, options ...golibp2p.Option) host.Host {
	h, err := golibp2p.New(append(options, golibp2p.ListenAddrStrings(listen), golibp2p.DisableMetrics())...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = h.Close() })
	return h
}

func bound(t *testing.T, s *registry.Scope, h host.Host, cfg libp2p.Config) node {
	if cfg.Protocols == nil {
		cfg.Protocols = []string{echoID}
	}
	n, err := libp2p.Bind(s, h, cfg)
	require.NoError(t, err)
	return node{Network: n, host: h, addr: n.Addrs()[0]}
}

func stockNode(t *testing.T, s *registry.Scope, cfg libp2p.Config) node {
	return bound(t, s, stockHost(t, tcpAddr(0)), cfg)
}

func newRelay(t *testing.T, options ...relay.Option) host.Host {
	h := stockHost(t, tcpAddr(0))
	service, err := relay.New(h, options...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = service.Close() })
	return h
}

// through returns n with its address at a relay.
func (n node) through(r host.Host) node {
	n.addr = r.Addrs()[0].String() + "/p2p/" + r.ID().String() + "/p2p-circuit/p2p/" + string(n.Self())
	return n
}

func reserve(t *testing.T, ctx context.Context, n node, r host.Host) {
	_, err := client.Reserve(ctx, n.host, *host.InfoFromHost(r))
	require.NoError(t, err)
}

// programStream opens a stream of the program's own protocol, and returns a function that tries it.
func programStream(t *testing.T, ctx context.Context, from, to node) func() error {
	to.host.SetStreamHandler("/program/1", func(s network.Stream) { _, _ = io.Copy(s, s) })
	s, err := from.host.NewStream(ctx, to.host.ID(), "/program/1")
	require.NoError(t, err)
	try := func() error {
		_ = s.SetDeadline(time.Now().Add(patience))
		defer func() { _ = s.SetDeadline(time.Time{}) }() // over WebRTC a deadline holds a goroutine
		_, err := s.Write([]byte{7})
		if err == nil {
			_, err = io.ReadFull(s, make([]byte, 1))
		}
		return err
	}
	require.NoError(t, try())
	return try
}

func query[T any](t *testing.T, ctx context.Context, f func(*stm.Tx) T) T {
	x, err := stm.Query(ctx, f)
	require.NoError(t, err)
	return x
}

// talking is pair, after a byte has gone each way.
func talking(t *testing.T, ctx context.Context, a, b node) (p2p.Stream, p2p.Stream) {
	sa, sb := pair(t, ctx, a, b)
	write(t, sa, "?")
	read(t, sb, "?")
	write(t, sb, "!")
	read(t, sa, "!")
	return sa, sb
}
