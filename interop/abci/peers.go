package abci

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
)

func (n *Node) newRouter() *host.Router {
	return host.NewRouter(host.RouterConfig{
		Network:   n.config.Network,
		Dial:      func(*stm.Tx) []string { return n.config.Peers },
		Other:     n.conduct.guard(n.serve),
		Attempted: n.dials.Note,
		Accounts:  n.conduct.accounts,
		Report:    func(_ context.Context, peer string, err error) { n.config.Report(fmt.Errorf("peer %s: %w", peer, err)) },
	})
}

// essential reports whether a peer is a proven validator or one of Config.Peers.
func (n *Node) essential(ctx context.Context, peer p2p.PeerID) bool {
	essential, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return n.router.Essential(tx, peer) }) // it does not wait
	return essential
}

// trusted reports whether a peer is a heavy validator or one of Config.Peers.
func (n *Node) trusted(ctx context.Context, peer p2p.PeerID) bool {
	trusted, _ := stm.Query(ctx, func(tx *stm.Tx) bool { return n.router.Trusted(tx, peer) }) // it does not wait
	return trusted
}

func (n *Node) classOf(ctx context.Context, peer p2p.PeerID) trust.Class {
	return trust.Of(n.essential(ctx, peer), n.trusted(ctx, peer))
}

func (n *Node) conn(peer p2p.PeerID, stream p2p.Stream) p2p.Conn {
	return p2p.Conn{
		Peer: peer, Stream: stream, Report: n.conduct.report,
		Essential: func(ctx context.Context) bool { return n.essential(ctx, peer) },
		Light:     func(ctx context.Context) bool { return n.classOf(ctx, peer) == trust.Light },
	}
}

func startSession[Q, A any](ctx context.Context, n *Node, peer p2p.PeerID, k request.Kind[Q, A]) (request.Asker[Q, A], error) {
	stream, err := n.config.Network.Open(ctx, peer, k.Protocol().ID())
	if err != nil {
		return request.Asker[Q, A]{}, err
	}
	return k.Start(ctx, n.conn(peer, n.conduct.accounts.LimitUpload(ctx, stream, peer))), nil
}
