package libp2p

import (
	"net"
	"syscall"
)

const (
	tcpNotSentLowat = 25 // of Linux's tcp.h, which package syscall lacks
	unsentBytes     = 32 << 10

	tcpUserTimeout       = 18     // of tcp.h too
	unacknowledgedMillis = 10_000 // then the kernel gives a connection up; unlike keep-alives, this wakes no idle node
)

// unsent has the kernel take no more of a connection's bytes than it soon sends: what it has taken nobody can overtake.
func unsent(c net.Conn) {
	if tls, ok := c.(interface{ NetConn() net.Conn }); ok { // Noise does not show its connection
		c = tls.NetConn()
	}
	if tcp, ok := c.(syscall.Conn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotSentLowat, unsentBytes)
				_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, unacknowledgedMillis)
			}) // without it a header waits longer
		}
	}
}
