package libp2p

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

func TestDefaults(t *testing.T) {
	c := completed(t, HostConfig{})
	c.Key, c.Refuse, c.RefuseFrom = nil, nil, nil
	require.Equal(t, HostConfig{
		Transport: TCP, Listen: "/ip4/127.0.0.1/tcp/0", PeersMax: 64, StreamsPeerMax: 32, SubnetPeersMax: 16,
		DialTimeout: 10 * time.Second, NegotiateTimeout: 10 * time.Second,
	}, c)
	c = completed(t, HostConfig{Transport: QUIC, PeersMax: 4})
	require.Equal(t, "/ip4/127.0.0.1/udp/0/quic-v1", c.Listen)
	require.Equal(t, 8, c.SubnetPeersMax)
	for queue, want := range map[int][2]int{0: {256, 16}, 3: {3, 3}} {
		cfg, err := Config{QueueMax: queue}.withDefaults()
		require.NoError(t, err)
		require.Equal(t, want, [2]int{cfg.QueueMax, cfg.QueuePeerMax})
	}
}

func TestEachBadFieldIsNamed(t *testing.T) {
	for field, c := range map[string]HostConfig{
		"StreamsPeerMax": {StreamsPeerMax: -1}, "SubnetPeersMax": {SubnetPeersMax: -1},
		"DialTimeout": {DialTimeout: -1}, "NegotiateTimeout": {NegotiateTimeout: -1},
	} {
		c.Key = completed(t, HostConfig{}).Key
		_, err := c.withDefaults()
		require.ErrorContains(t, err, field)
	}
	_, err := HostConfig{Key: make([]byte, 32)}.withDefaults()
	require.ErrorContains(t, err, "HostConfig.Key: 32 bytes")
	for field, c := range map[string]Config{"QueuePeerMax": {QueuePeerMax: -1}, "Ownership": {Ownership: ExclusiveHost + 1}} {
		_, err := c.withDefaults()
		require.ErrorContains(t, err, field)
	}
}

func TestFormOfAProtocol(t *testing.T) {
	longest := strings.Repeat("/", 200)
	for p, ok := range map[string]bool{"/!": true, "/~": true, longest: true, longest + "x": false, "/": false, "/a b": false, "/\x7f": false} {
		require.Equal(t, ok, !errors.Is(checkProtocol(p), p2p.ErrProtocol), "%q", p)
	}
	for size, prefix := range map[int]string{126: "\x7f/", 127: "\x80\x01/"} {
		require.True(t, strings.HasPrefix(token(longest[:size]), prefix), size)
	}
}

func TestHostSpeaksOnlyTheTransportsThatItIsGiven(t *testing.T) {
	for _, c := range []struct {
		cfg       HostConfig
		tcp, quic bool
	}{
		{HostConfig{Transport: TCP, AlsoListen: []string{"/ip6/::1/tcp/0"}}, true, false},
		{HostConfig{Transport: QUIC, AlsoListen: []string{"/ip6/::1/udp/0/quic-v1"}}, false, true},
		{HostConfig{Transport: QUIC, AlsoListen: []string{"/ip6/::1/tcp/0"}}, true, true},
		{HostConfig{Transport: QUIC, DialBoth: true}, true, true},
	} {
		require.Equal(t, [2]bool{c.tcp, c.quic}, [2]bool{c.cfg.speaks(TCP), c.cfg.speaks(QUIC)}, c.cfg.AlsoListen)
	}
}

func TestErrorsGiveTheirCause(t *testing.T) {
	cause, gone := errors.New("two\n lines"), p2p.ErrGone.Error()
	for want, err := range map[string]error{
		"libp2p: connect /x: unreachable":            &DialError{Addr: "/x", Kind: ErrUnreachable},
		"libp2p: connect /x: unreachable: two lines": &DialError{Addr: "/x", Kind: ErrUnreachable, Err: cause},
		gone:                                &GoneError{Remote: true},
		gone + ": EOF":                      &GoneError{Err: io.EOF},
		gone + ": closed by us: supplanted": &GoneError{Code: p2p.CodeSupplanted, Err: io.EOF},
		gone + ": closed by the peer: supplanted": &GoneError{Code: p2p.CodeSupplanted, Remote: true},
	} {
		require.EqualError(t, err, want)
		require.NotContains(t, err.(interface{ Unwrap() []error }).Unwrap(), nil)
	}
	for err, isGone := range map[error]bool{cause: false, new(net.AddrError): false, io.EOF: true, network.ErrReset: true, &network.StreamError{}: true} {
		require.ErrorIs(t, ioError(stubConn{}, err), err)
		require.Equal(t, isGone, errors.Is(ioError(stubConn{}, err), p2p.ErrGone), err)
	}
}

func TestOnlyLibp2psOwnCodesAreShiftedForConnections(t *testing.T) {
	for code, sent := range map[p2p.Code]network.ConnErrorCode{0: 0, 0xfff: 0xfff, 0x1001: 0x1000, 0x1009: 0x1008, 0x100a: 0x100a} {
		require.Equal(t, sent, connCode(code))
		require.Equal(t, code, codeOfConn(sent))
	}
}

// A restarted host must be able to reset the connections of its former self, and nobody else.
func TestQUICKeysFollowFromTheHostsKey(t *testing.T) {
	derived := map[[32]byte]bool{}
	for _, seed := range []byte{1, 2, 1} {
		key, _, err := crypto.GenerateEd25519Key(bytes.NewReader(bytes.Repeat([]byte{seed}, 32)))
		require.NoError(t, err)
		for _, info := range []string{"reset", "token"} {
			out, err := (&builder{key: key}).derive(info)
			require.NoError(t, err)
			derived[out] = true
		}
	}
	require.Len(t, derived, 4)
}
