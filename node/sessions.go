package node

import (
	"context"

	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/p2p/txsubmission"
)

// Session is a protocol with both sides, neither of which returns nil while the peer is there.
// A session without Start is only served.
type Session struct {
	Protocol *table.Protocol
	Start    func(ctx context.Context, c p2p.Conn) error
	Serve    func(ctx context.Context, c p2p.Conn) error

	// Since is the first node-to-node version that has the protocol. The session is not opened with
	// older peers. Zero means all versions.
	Since uint16
	// MembersOnly opens the session only with peers that hold a key of the genesis.
	MembersOnly bool
	// Optional is for a protocol that some peers lack, whatever their version. When the session ends,
	// it is opened again after a pause, and the others with that peer go on.
	Optional bool
}

// Protocols returns the full identifiers of what a node with this engine serves, which its network must accept.
func (e *Engine) Protocols() []string {
	var out []string
	for _, x := range e.Sessions {
		out = append(out, x.Protocol.ID())
	}
	for _, p := range []*table.Protocol{
		handshake.Protocol(), chainsync.Protocol(), blockfetch.Protocol(), txsubmission.Protocol(), keepalive.Protocol(), statesync.Protocol(), peersharing.Protocol(),
		memberProtocol().Protocol(), validatorProtocol().Protocol(), clockProtocol().Protocol(), certificateProtocol().Protocol(),
		snapshotProtocol().Protocol(),
		progressProtocol().Protocol(),
		bestProtocol().Protocol(),
		origin.Protocol(),
	} {
		out = append(out, p.ID())
	}
	return out
}

// side runs one side of a protocol until the session ends.
type side = func(ctx context.Context, c p2p.Conn) error

// session is a side with its stream, ready to run. All is made ready before that: what a task has once had on its stack stays there, as room, for as long as the session waits.
type session func(ctx context.Context) error

// responders are our sides of what peers open, by identifier. The handshake and the origin are apart.
func (n *assembly) responders() map[string]side {
	all := map[string]side{
		keepalive.Protocol().ID():             keepalive.Answer,
		peersharing.Protocol().ID():           n.discovery.share,
		txsubmission.Protocol().ID():          n.txRelay.serveTxs,
		memberProtocol().Protocol().ID():      n.members.serve,
		validatorProtocol().Protocol().ID():   n.members.serveValidator,
		progressProtocol().Protocol().ID():    n.view.serveProgress,
		bestProtocol().Protocol().ID():        n.newBestServer().serve,
		clockProtocol().Protocol().ID():       serveClock,
		certificateProtocol().Protocol().ID(): n.prover.serveCertificates,
	}
	for _, x := range n.cfg.Engine.Sessions {
		all[x.Protocol.ID()] = x.Serve
	}
	all[snapshotProtocol().Protocol().ID()] = n.snapshots.serve
	all[statesync.Protocol().ID()] = n.snapshots.serveOffers
	if n.cfg.Engine.Forks == nil {
		return all
	}
	all[chainsync.Protocol().ID()] = n.forkSync.serveChain
	all[blockfetch.Protocol().ID()] = func(ctx context.Context, c p2p.Conn) error { return blockfetch.Serve(ctx, c, n.view.chain) }
	return all
}
