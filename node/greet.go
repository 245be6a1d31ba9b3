package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/stm"
)

// greetingTimeout is how long a peer that we dialled may hold an outbound place without accepting our
// handshake.
const greetingTimeout = 30 * time.Second

// greeting is the outcome of our handshakes with a connected peer. A transport may have many peers that
// are no nodes of this network. These strangers get no place in the governor, no task and no retry.
type greeting struct {
	accepted bool   // the peer accepted our latest handshake
	version  uint16 // the version that it chose
	stranger error  // why trying again is pointless
	invited  bool   // since our latest handshake began, we dialled the peer or accepted its handshake
}

func (n *Node[S, X]) greetingOf(tx *stm.Tx, peer p2p.PeerID) greeting {
	g, _ := n.greetings.Get(tx).Get(peer)
	return g
}

func (n *Node[S, X]) isStranger(tx *stm.Tx, peer p2p.PeerID) bool {
	return n.greetingOf(tx, peer).stranger != nil
}

func (n *Node[S, X]) updateGreeting(ctx context.Context, peer p2p.PeerID, update func(*greeting)) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error { // fails only when the node ends
		g := n.greetingOf(tx, peer)
		update(&g)
		n.greetings.Set(tx, n.greetings.Get(tx).Set(peer, g))
		return nil
	})
}

// invite gives a stranger another handshake: it may have started a node since.
func (n *Node[S, X]) invite(ctx context.Context, peer p2p.PeerID) {
	n.updateGreeting(ctx, peer, func(g *greeting) { g.stranger, g.invited = nil, true })
}

// sharesHost reports whether connections outlive Disconnect. Then two nodes of different networks must
// not disconnect each other: each one's next handshake would look like a new connection to the other.
func (n *Node[S, X]) sharesHost() bool {
	network, ok := n.cfg.Network.(interface{ Shared() bool })
	return ok && network.Shared()
}

// greet runs our handshake with a peer, records the outcome and returns the agreed version.
func (n *Node[S, X]) greet(ctx context.Context, peer p2p.PeerID) (version uint16, err error) {
	n.updateGreeting(ctx, peer, func(g *greeting) { g.invited = false })
	err = n.initiate(ctx, peer, handshake.Protocol(), func(ctx context.Context, c p2p.Conn) error {
		version, err = handshake.Propose(ctx, c, n.shake)
		return err
	})
	if errors.Is(err, p2p.ErrGone) { // the peer keeps its place if another connection has taken over
		return 0, err
	}
	final := errors.Is(err, p2p.ErrProtocol) || errors.Is(err, handshake.ErrRefused) && n.sharesHost()
	n.updateGreeting(ctx, peer, func(g *greeting) {
		g.accepted, g.version = err == nil, version
		if final && !g.invited {
			g.stranger = err
		}
	})
	return version, err
}

// awaitGreeting returns nil once the peer has accepted our handshake, and p2p.ErrGone if it leaves first.
func (n *Node[S, X]) awaitGreeting(ctx context.Context, peer p2p.PeerID, limit time.Duration) error {
	timer := env.NewTimer(ctx, limit)
	defer timer.Stop()
	return stm.Do(ctx, func(tx *stm.Tx) error {
		switch g := n.greetingOf(tx, peer); {
		case g.accepted:
			return nil
		case g.stranger != nil:
			return fmt.Errorf("node: peer %s is no node of this network: %w", peer, g.stranger)
		case !n.connected(tx, peer):
			return p2p.ErrGone
		case timer.Fired(tx):
			return fmt.Errorf("node: peer %s accepted no handshake within %v", peer, limit)
		}
		return stm.ErrRetry
	})
}

// forgetGreetings drops the records of peers that have left, until ctx ends.
func (n *Node[S, X]) forgetGreetings(ctx context.Context) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			connected := map[p2p.PeerID]bool{}
			for _, peer := range n.cfg.Network.Connected(tx) {
				connected[peer] = true
			}
			all := n.greetings.Get(tx)
			kept := all
			for peer := range all.All() {
				if !connected[peer] {
					kept = kept.Delete(peer)
					n.shake.Accepted.Forget(tx, peer) // a stranger has no follower to do it
				}
			}
			tx.Check(kept.Len() < all.Len())
			n.greetings.Set(tx, kept)
			return nil
		})
		if err != nil {
			return err
		}
	}
}

// greetedNetwork is the governor's view of the network: a peer counts once it has accepted our handshake.
type greetedNetwork[S, X any] struct {
	Network
	node *Node[S, X]
}

// Connected implements governor.Network.
func (g greetedNetwork[S, X]) Connected(tx *stm.Tx) (peers []p2p.PeerID) {
	for _, peer := range g.Network.Connected(tx) {
		if g.node.greetingOf(tx, peer).accepted {
			peers = append(peers, peer)
		}
	}
	return peers
}

// Connect implements governor.Network. The dial lasts until the handshake is over.
func (g greetedNetwork[S, X]) Connect(ctx context.Context, addr string) (p2p.PeerID, error) {
	peer, err := g.Network.Connect(ctx, addr)
	if err != nil {
		return "", err
	}
	g.node.invite(ctx, peer)
	err = g.node.awaitGreeting(ctx, peer, greetingTimeout)
	if err == nil || errors.Is(err, p2p.ErrGone) { // the governor notices a lost connection by itself
		return peer, nil
	}
	if ctx.Err() == nil {
		g.Disconnect(peer, p2p.CodeShutdown)
	}
	return "", err
}
