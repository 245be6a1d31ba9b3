package libp2p

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/synodkit/synod/p2p"
)

// upgradeMax is how long Connect waits for hole punching to replace a limited connection.
const upgradeMax = 15 * time.Second

func hasProtocol(a ma.Multiaddr, codes ...int) bool {
	return slices.ContainsFunc(a, func(c ma.Component) bool { return slices.Contains(codes, c.Code()) })
}

// relayOf returns the relay that a circuit address leads through.
func relayOf(a ma.Multiaddr) (peer.ID, bool) {
	relay, circuit := ma.SplitFunc(a, func(c ma.Component) bool { return c.Code() == ma.P_CIRCUIT })
	_, id := peer.SplitAddr(relay)
	return id, len(circuit) > 0 && id != ""
}

// withoutBackoff prepares a dial that ignores earlier failures. Forcing a direct dial would do that, but
// go-libp2p panics if the host closes during one. It is forced only to keep a direct address from using a relay.
func (n *Network) withoutBackoff(ctx context.Context, id peer.ID, a ma.Multiaddr) context.Context {
	sw, isSwarm := n.host.Network().(*swarm.Swarm)
	if isSwarm {
		sw.Backoff().Clear(id)
		if relay, ok := relayOf(a); ok {
			sw.Backoff().Clear(relay)
		}
	}
	if !hasProtocol(a, ma.P_CIRCUIT, ma.P_DNSADDR) && (!isSwarm || mayRelay(sw, id)) {
		return network.WithForceDirectDial(ctx, "the caller decides when to dial")
	}
	return ctx
}

// mayRelay reports whether a dial to the peer could give a connection through a relay.
func mayRelay(sw *swarm.Swarm, id peer.ID) bool {
	if sw.TransportForDialing(ma.StringCast("/p2p-circuit")) == nil {
		return false
	}
	addrs := sw.Peerstore().Addrs(id)
	for _, c := range sw.ConnsToPeer(id) {
		addrs = append(addrs, c.RemoteMultiaddr())
	}
	return slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return hasProtocol(a, ma.P_CIRCUIT, ma.P_DNSADDR) })
}

// awaitUpgrade returns nil once a peer behind a limited relay has a full connection. It waits only
// if the host takes part in hole punching.
func (n *Network) awaitUpgrade(ctx context.Context, id p2p.PeerID) error {
	var wait time.Duration
	if slices.Contains(n.host.Mux().Protocols(), holepunch.Protocol) {
		wait = upgradeMax
	}
	if n.awaitLink(ctx, id, wait) {
		return nil
	}
	return fmt.Errorf("%w: the relay limits time or data; sessions need a relay without limits or a direct connection",
		network.ErrLimitedConn)
}
