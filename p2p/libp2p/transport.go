package libp2p

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	libp2pquic "github.com/libp2p/go-libp2p/p2p/transport/quic"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/quic-go/quic-go"

	"github.com/synodkit/synod/env"
)

// windowMax bounds what one stream's sender may have in flight, and so what a reader that stopped reading holds.
const windowMax = 1 << 20

// windowMin is that for a new stream. yamux lets it grow only while a window is read in less than four round trips, which next door it never is; with its own
// 256 KiB a peer there would wait for each half of that to be read.
const windowMin = 512 << 10

// measureEvery is how often yamux asks for the round trip time after the first time. It sizes windows by it, and that is all: its 30 s would wake an
// idle network more often than anything of ours.
const measureEvery = time.Hour

// addTCP: TLS is offered before Noise, it carries half as much again on hardware with AES. The listening socket is its own: with
// SO_REUSEPORT a port in use would go unnoticed.
func (b *builder) addTCP(sw *swarm.Swarm) error {
	mux := *yamux.DefaultTransport
	mux.InitialStreamWindowSize, mux.MaxStreamWindowSize = windowMin, windowMax
	mux.MaxIncomingStreams = uint32(2 * b.cfg.StreamsPeerMax) // above the resource manager's limit, which also answers with a code
	mux.MeasureRTTInterval = measureEvery
	muxers := []upgrader.StreamMuxer{{ID: yamux.ID, Muxer: muxer{&mux}}}
	tls, err := libp2ptls.New(libp2ptls.ID, b.key, muxers)
	if err != nil {
		return err
	}
	xx, err := noise.New(noise.ID, b.key, muxers)
	if err != nil {
		return err
	}
	up, err := upgrader.New([]sec.SecureTransport{tls, xx}, muxers, nil, b.limits, gater{b.limits},
		upgrader.WithAcceptTimeout(b.cfg.NegotiateTimeout))
	if err != nil {
		return err
	}
	t, err := tcp.NewTCPTransport(up, b.limits, nil, tcp.DisableReuseport())
	if err != nil {
		return err
	}
	return sw.AddTransport(t)
}

// addQUIC gives what must be closed after the swarm. The two keys of QUIC's stateless tokens follow from the host's, as in libp2p.
func (b *builder) addQUIC(sw *swarm.Swarm) (io.Closer, error) {
	reset, err := b.derive("libp2p quic stateless reset key")
	if err != nil {
		return nil, err
	}
	token, err := b.derive("libp2p quic token generator key")
	if err != nil {
		return nil, err
	}
	options := []quicreuse.Option{
		quicreuse.ConnContext(b.admitQUIC),
		quicreuse.VerifySourceAddress(b.limits.VerifySourceAddress),
	}
	for _, option := range b.cfg.packets {
		options = append(options, option.(quicreuse.Option))
	}
	conns, err := quicreuse.NewConnManager(reset, token, options...)
	if err != nil {
		return nil, err
	}
	if err := limitQUIC(b.cfg, conns.ClientConfig(), conns); err != nil {
		return conns, err
	}
	t, err := libp2pquic.NewTransport(b.key, conns, nil, gater{b.limits}, b.limits)
	if err == nil {
		err = sw.AddTransport(t)
	}
	return conns, err
}

// admitQUIC applies RefuseFrom and the connection limits to an inbound connection before its
// handshake. The reservation is released when the handshake fails or the connection ends.
func (b *builder) admitQUIC(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	from, err := quicreuse.ToQuicMultiaddr(client.RemoteAddr, quic.Version1)
	if err != nil {
		return ctx, err
	}
	if b.limits.refusesFrom(ipOf(from)) {
		return ctx, ErrRefused
	}
	reservation, err := b.limits.OpenConnection(network.DirInbound, false, from)
	if err != nil {
		return ctx, err
	}
	env.AfterFunc(ctx, reservation.Done)
	return network.WithConnManagementScope(ctx, reservation), nil
}

func (b *builder) derive(info string) (key [32]byte, err error) {
	raw, err := b.key.Raw()
	if err != nil {
		return key, err
	}
	out, err := hkdf.Key(sha256.New, raw, nil, info, len(key))
	copy(key[:], out)
	return key, err
}

// listen names the port when it is in use.
func listen(sw *swarm.Swarm, addr string) error {
	a, err := ma.NewMultiaddr(addr)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(sw.ListenAddresses(), a.Equal) { // libp2p's QUIC transport would panic
		return nil
	}
	err = sw.AddListenAddr(a)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EADDRINUSE):
		_, at, _ := manet.DialArgs(a)
		return fmt.Errorf("%s is in use (%s): %w", at, addr, syscall.EADDRINUSE)
	case errors.Is(err, swarm.ErrNoTransport):
		return fmt.Errorf("%s is not an address of the host's transport", addr)
	}
	return fmt.Errorf("%s: %w", addr, err)
}
