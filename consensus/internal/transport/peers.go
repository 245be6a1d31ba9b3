package transport

import (
	"context"
	"maps"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/stm"
)

// peerSet lists the peers that have a gossip session open, and says how far each is trusted.
type peerSet struct {
	seen *replicaState

	all       []*peer                        // only attach changes the list
	heavy     map[consensus.ID]bool          // of seen.members
	unmetered stm.Var[map[consensus.ID]bool] // heavy, for the sessions
}

// peer has the sessions with one peer, each nil while it is not open.
type peer struct {
	id           p2p.PeerID
	source       *source     // its votes
	sink         *sink       // ours
	control      *sink       // our subscription
	subscription *subscriber // its subscription
	fetcher      *fetcher
}

// negotiate lets our votes session use the features of the peer's present subscription. p may be nil.
func (p *peer) negotiate() {
	if p == nil || p.sink == nil {
		return
	}
	p.sink.features = 0
	if p.subscription != nil {
		p.sink.features = features(p.subscription.near.salt)
	}
}

// find returns a peer, or nil if it has no session.
func (s *peerSet) find(id p2p.PeerID) *peer {
	for _, p := range s.all {
		if p.id == id {
			return p
		}
	}
	return nil
}

func (s *peerSet) weighMembers(ctx context.Context) {
	if heavy := heavyMembers(s.seen.members); !maps.Equal(heavy, s.heavy) {
		s.heavy = heavy
		s.unmetered.Store(ctx, heavy)
	}
}

// isEssential reports whether a peer, which must have a source, is a member or a configured peer.
func (s *peerSet) isEssential(ctx context.Context, p *peer) bool {
	return isMember(s.seen.members, p.source.link.id) || p.source.link.conn.IsEssential(ctx)
}

// isTrusted is like isEssential, but false for a light member that is not configured.
func (s *peerSet) isTrusted(ctx context.Context, p *peer) bool {
	return s.heavy[p.source.link.id] || p.source.link.conn.IsTrusted(ctx)
}

func (s *peerSet) classOf(ctx context.Context, p *peer) trust.Class {
	return trust.Of(s.isEssential(ctx, p), s.isTrusted(ctx, p))
}

// heavyMembers returns the members whose seats were not cheap. members may be nil.
func heavyMembers(members *consensus.Set) map[consensus.ID]bool {
	if members == nil {
		return nil
	}
	all := members.Members()
	least := trust.HeavyMin(all, func(m consensus.Member) uint64 { return uint64(m.Weight) })
	heavy := map[consensus.ID]bool{}
	for _, m := range all {
		if uint64(m.Weight) >= least {
			heavy[m.ID] = true
		}
	}
	return heavy
}

// meterPushed charges a peer for a session in which it sends unasked, unless it is trusted.
func (t *Transport) meterPushed(ctx context.Context, l *link) {
	account.MeterPushed(l.conn.Stream, func() bool {
		heavy := t.gossip != nil && t.gossip.peers.unmetered.Load(ctx)[l.id]
		return !heavy && !l.conn.IsTrusted(ctx)
	})
}
