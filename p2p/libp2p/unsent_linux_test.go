package libp2p

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"

	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/stretchr/testify/require"
)

// TestUnsent: the kernel is told how little to take, beneath TLS.
func TestUnsent(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	wrapped, err := manet.WrapNetConn(c) // as an inbound connection is
	require.NoError(t, err)
	unsent(tls.Client(wrapped, nil))
	raw, err := c.(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	var most int
	require.NoError(t, raw.Control(func(fd uintptr) { most, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotSentLowat) }))
	require.NoError(t, err)
	require.Equal(t, unsentBytes, most)
	require.NoError(t, raw.Control(func(fd uintptr) { most, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout) }))
	require.NoError(t, err)
	require.Equal(t, unacknowledgedMillis, most)
}
