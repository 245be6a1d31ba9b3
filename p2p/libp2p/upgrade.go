package libp2p

import (
	"errors"
	"syscall"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/transport"
	manet "github.com/multiformats/go-multiaddr/net"
)

// releasingUpgrader releases an inbound connection's reservation when its socket is closed.
//
// libp2p's listener discards a connection that the peer closes between the handshake and Accept,
// and keeps its reservation. Each one would count for ever against the limits of the peer, its
// subnet and the host.
type releasingUpgrader struct{ transport.Upgrader }

// UpgradeGatedMaListener implements transport.Upgrader.
func (u releasingUpgrader) UpgradeGatedMaListener(t transport.Transport, l transport.GatedMaListener) transport.Listener {
	return u.Upgrader.UpgradeGatedMaListener(t, releasingListener{l})
}

type releasingListener struct{ transport.GatedMaListener }

// Accept implements transport.GatedMaListener.
func (l releasingListener) Accept() (manet.Conn, network.ConnManagementScope, error) {
	c, reservation, err := l.GatedMaListener.Accept()
	if err != nil {
		return nil, nil, err
	}
	return releasingConn{c, reservation}, reservation, nil
}

type releasingConn struct {
	manet.Conn
	reservation network.ConnManagementScope
}

// Close implements net.Conn. Releasing a reservation twice does no harm.
func (c releasingConn) Close() error {
	defer c.reservation.Done()
	return c.Conn.Close()
}

// SyscallConn implements syscall.Conn, which [unsent] needs.
func (c releasingConn) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := c.Conn.(syscall.Conn); ok {
		return socket.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}
