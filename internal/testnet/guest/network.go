package guest

import (
	"context"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"
)

// guestNetwork is the host's network without the calls that would take it from the node.
type guestNetwork struct {
	network.Network
	guest *guest
}

// Close implements network.Network, as the guest's Close.
func (n guestNetwork) Close() error { return n.guest.Close() }

// ClosePeer implements network.Network. Votes and blocks use the same connection, so it refuses.
func (guestNetwork) ClosePeer(peer.ID) error { return errNodes("close a connection") }

// Listen implements network.Network. It refuses, since a listener would outlast the scope.
func (guestNetwork) Listen(...ma.Multiaddr) error {
	return errNodes("change where the libp2p host listens")
}

// SetStreamHandler implements network.Network. That handler gets all inbound streams, so it refuses.
func (n guestNetwork) SetStreamHandler(network.StreamHandler) {
	n.guest.fail(errNodes("replace the stream handler of the host's network"))
}

// Peerstore implements network.Network.
func (n guestNetwork) Peerstore() peerstore.Peerstore { return n.guest.Peerstore() }

// DialPeer implements network.Network.
func (n guestNetwork) DialPeer(ctx context.Context, to peer.ID) (network.Conn, error) {
	if n.guest.ended.Load() {
		return nil, errEnded
	}
	return n.Network.DialPeer(ctx, to)
}

// NewStream implements network.Network.
func (n guestNetwork) NewStream(ctx context.Context, to peer.ID) (network.Stream, error) {
	return n.guest.open(to, func() (network.Stream, error) { return n.Network.NewStream(ctx, to) })
}

// Notify implements network.Network.
func (n guestNetwork) Notify(to network.Notifiee) {
	n.StopNotify(to) // libp2p tells a notifiee once, however often it was given
	guarded := &notifiee{to, n.guest}
	n.guest.keep(to, func() func() {
		n.Network.Notify(guarded)
		return func() { n.Network.StopNotify(guarded) }
	})
}

// StopNotify implements network.Network.
func (n guestNetwork) StopNotify(to network.Notifiee) { n.guest.release(to) }

// notifiee shows a guest's notifiee the guest's network, and catches its panics.
type notifiee struct {
	to    network.Notifiee
	guest *guest
}

const notifieeTask = "a notifiee of the libp2p host"

// Listen implements network.Notifiee.
func (n *notifiee) Listen(_ network.Network, a ma.Multiaddr) {
	defer n.guest.failOnPanic(notifieeTask)
	n.to.Listen(n.guest.Network(), a)
}

// ListenClose implements network.Notifiee.
func (n *notifiee) ListenClose(_ network.Network, a ma.Multiaddr) {
	defer n.guest.failOnPanic(notifieeTask)
	n.to.ListenClose(n.guest.Network(), a)
}

// Connected implements network.Notifiee.
func (n *notifiee) Connected(_ network.Network, c network.Conn) {
	defer n.guest.failOnPanic(notifieeTask)
	n.to.Connected(n.guest.Network(), c)
}

// Disconnected implements network.Notifiee.
func (n *notifiee) Disconnected(_ network.Network, c network.Conn) {
	defer n.guest.failOnPanic(notifieeTask)
	n.to.Disconnected(n.guest.Network(), c)
}
