package guest

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/synodkit/synod/registry"
)

// guest is the result of Lend. It does not embed the node's host, so that each method is a decision.
type guest struct {
	lender *Lender
	scope  *registry.Scope

	ending sync.RWMutex // held for reading during a registration, so that Close misses none
	ended  atomic.Bool

	mu   sync.Mutex
	undo map[any]func()
}

// ID implements host.Host.
func (g *guest) ID() peer.ID { return g.lender.host.ID() }

// Addrs implements host.Host.
func (g *guest) Addrs() []ma.Multiaddr { return g.lender.host.Addrs() }

// ConnManager implements host.Host. That of a node's host does nothing.
func (g *guest) ConnManager() connmgr.ConnManager { return g.lender.host.ConnManager() }

// Peerstore implements host.Host.
func (g *guest) Peerstore() peerstore.Peerstore {
	all := g.lender.host.Peerstore()
	certified, _ := peerstore.GetCertifiedAddrBook(all) // a host of p2p/libp2p has one
	return guestPeerstore{all, certified}
}

// Network implements host.Host.
func (g *guest) Network() network.Network { return guestNetwork{g.lender.host.Network(), g} }

// Mux implements host.Host.
func (g *guest) Mux() protocol.Switch { return guestMux{g.lender.host.Mux(), g} }

// EventBus implements host.Host.
func (g *guest) EventBus() event.Bus { return guestBus{g.lender.host.EventBus(), g} }

// Connect implements host.Host.
func (g *guest) Connect(ctx context.Context, to peer.AddrInfo) error {
	if g.ended.Load() {
		return errEnded
	}
	return g.lender.host.Connect(ctx, to)
}

// NewStream implements host.Host.
func (g *guest) NewStream(ctx context.Context, to peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	for _, id := range protocols {
		if err := checkProtocol(id); err != nil { // the peer would take it in place of the node's session
			return nil, err
		}
	}
	return g.open(to, func() (network.Stream, error) { return g.lender.host.NewStream(ctx, to, protocols...) })
}

// guestPeerstore has both parts for which protocols such as gossipsub look.
type guestPeerstore struct {
	peerstore.Peerstore
	peerstore.CertifiedAddrBook
}

// Close implements io.Closer. It leaves the node's peerstore open.
func (guestPeerstore) Close() error { return nil }
