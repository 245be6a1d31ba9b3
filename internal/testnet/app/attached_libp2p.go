package app

import (
	"fmt"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
)

// lendLibp2p returns spec.Provided.Libp2p.
//
// A protocol on the host dials whom it likes, and a DHT tells anybody of the host's peers. The gater could
// stop the former, but nothing could filter what a foreign protocol says. So hidden nodes lend no host.
func (l *Listening) lendLibp2p(links Links) func(*registry.Scope) (host.Host, error) {
	var reason string
	switch {
	case links.Libp2p == nil:
		reason = "it is simulated, and libp2p's goroutines, clocks and sockets are outside the simulator; run it without --simulate"
	case links.BehindSentries:
		reason = "it is a validator behind sentries, and a protocol on its host could dial others and reveal its address"
	case len(links.PrivatePeers) > 0 || l.ledger.hasPrivatePeers():
		reason = "it has private peers, as a sentry does, and a protocol on its host could reveal their addresses"
	default:
		return links.Libp2p
	}
	return func(*registry.Scope) (host.Host, error) { return nil, fmt.Errorf("%w: %s", spec.ErrNoLibp2p, reason) }
}

func (t typed[S, X]) hasPrivatePeers() bool { return len(t.base.PrivatePeers) > 0 }

// HasAttachments reports whether the ledger has a named attachment, which may ask for the libp2p host.
func (a *App) HasAttachments() bool { return len(a.attachments) > 0 }
