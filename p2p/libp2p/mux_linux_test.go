package libp2p

import (
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestMuxerLimitsUnsentBytesAndTheWaitForAcknowledgements(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	conn, err := Mux(c)
	require.NoError(t, err)
	defer conn.Close()
	raw, err := c.(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	for option, want := range map[int]int{unix.TCP_NOTSENT_LOWAT: 32 << 10, unix.TCP_USER_TIMEOUT: 10_000} {
		var got int
		require.NoError(t, raw.Control(func(fd uintptr) { got, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, option) }))
		require.Equal(t, want, got)
	}
}
