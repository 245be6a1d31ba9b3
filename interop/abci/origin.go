package abci

import (
	"context"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// origins keeps a restored node away from the peers of another history.
type origins struct {
	origin.Gate
	restored bool // set before the router runs; if false, the node only answers
	related  stm.Var[persist.Trie[p2p.PeerID, bool]]
}

// newOrigins reads the chain from the store, which has it before the application has caught up.
func (n *Node) newOrigins() *origins {
	return &origins{Gate: origin.Gate{
		Store: n.config.Store, Network: n.config.Network, Trusted: n.router.Trusted,
		Final: func(context.Context) uint64 {
			tip, _, _ := n.loadTip() // a broken store ends the node
			return uint64(tip.Height)
		},
		HashAt: func(_ context.Context, height uint64) chain.Hash {
			s, _ := n.blocks.stateAt(int64(height)) // zero if it is pruned
			return s.Hash
		},
	}}
}

// saveOrigin records the block from which Config.Era begins. A node that takes a snapshot leaves its own blocks behind.
func (n *Node) saveOrigin(ctx context.Context) error {
	tip, stored, err := n.loadTip()
	if err != nil || !stored || n.config.StateSync {
		return err
	}
	return origin.Origin{Era: n.config.Era, Height: uint64(tip.Height), Hash: tip.Hash}.Save(ctx, n.config.Store)
}

// admits reports whether a peer may have sessions other than that of the origin.
func (o *origins) admits(tx *stm.Tx, peer p2p.PeerID) bool {
	related, _ := o.related.Get(tx).Get(peer)
	return related || !o.restored
}

func (o *origins) admitted(tx *stm.Tx) []p2p.PeerID {
	return slices.DeleteFunc(slices.Clone(o.Network.Connected(tx)), func(p p2p.PeerID) bool { return !o.admits(tx, p) })
}

// await reports whether a peer is admitted, once the check has had time to finish.
func (o *origins) await(ctx context.Context, peer p2p.PeerID) bool {
	until := env.Now(ctx).Add(retryPause)
	admitted, _ := stm.Query(ctx, func(tx *stm.Tx) bool { // false when the node ends
		tx.Check(o.admits(tx, peer) || env.Reached(tx, until))
		return o.admits(tx, peer)
	})
	return admitted
}

func (o *origins) setRelated(ctx context.Context, peer p2p.PeerID, related bool) {
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { // it never waits, so it cannot fail
		if !related {
			o.related.Set(tx, o.related.Get(tx).Delete(peer))
		} else if !o.admits(tx, peer) {
			o.related.Set(tx, o.related.Get(tx).Set(peer, true))
		}
		return nil
	})
}

// watchOrigin checks a connected peer again and again, because no handshake marks a new connection.
func (n *Node) watchOrigin(ctx context.Context, peer p2p.PeerID) error {
	defer n.origins.setRelated(ctx, peer, false)
	return mesh.Backoff{Min: retryPause, Max: dialSettle}.Repeat(ctx, func(ctx context.Context) error {
		stream, err := n.config.Network.Open(ctx, peer, origin.Protocol().ID())
		if err == nil {
			err = n.origins.Check(ctx, n.conn(peer, stream))
		}
		switch {
		case err == nil, origin.MayBeUnspoken(err): // the next check corrects a wrong guess
			n.origins.setRelated(ctx, peer, true)
		case errors.Is(err, handshake.ErrRefused):
			n.origins.setRelated(ctx, peer, false)
			n.config.Network.Disconnect(peer, p2p.CodeShutdown)
		}
		return err
	})
}
