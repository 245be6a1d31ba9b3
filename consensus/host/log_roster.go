package host

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// identityAfter returns id itself unless a frame from a known sender changes it. nonce is for the
// store of a replica that joins with this frame.
func (p *logPeers) identityAfter(id *roster.Identity, from consensus.ID, f roster.Frame, nonce uint64) *roster.Identity {
	// A removed member keeps its link so that it can be shown its removal, but it has no say. A frame
	// from Self is a committed roster from our own log, which counts even after our removal.
	if from != p.config.Self && slices.Contains(id.Roster.Departed, from) {
		return id
	}
	switch body := f.Body.(type) {
	case roster.Roster:
		id = p.identityWithRoster(id, body, nonce)
	case roster.Emptied:
		// A peer knows this member with another store, whose votes and entries this one lacks
		// (TestHostedMemberWithAnotherStoreIsRefused). A notice with another nonce is not about this store.
		if id.Joined() && body.Nonce == id.Nonce {
			next := *id
			next.Lost = true
			return &next
		}
	}
	// A member's first nonce is recorded, so that logLink.receive notices if it returns with another store.
	if m, current := currentSender(id, from, f); current && id.NonceOf(m) == 0 {
		return id.WithNonce(m, f.Nonce)
	}
	return id
}

// identityWithRoster returns id itself unless a committed roster is newer than its own, or lets the
// replica join.
func (p *logPeers) identityWithRoster(id *roster.Identity, r roster.Roster, nonce uint64) *roster.Identity {
	if id.Joined() {
		// Rosters come from peers and from our own log, in any order. Versions compare only within a cluster.
		newer := r.Origin == id.Roster.Origin && r.Version > id.Roster.Version
		if !newer {
			return id
		}
		next := *id
		next.Roster = r
		return &next
	}
	// A lagging peer may still list the membership whose store DeleteLog has deleted. Joining under that
	// would look like a loss of data, and stop the replica.
	self, listed := r.Find(p.config.Self)
	if !listed || p.store.isFormer(r, self) {
		return id
	}
	// Members become voters only after they have caught up, so a voter has had a store
	// (TestEmptiedVoterRemembersItsLossThroughAPowerCut).
	return &roster.Identity{Self: self, Nonce: nonce, Roster: r, Lost: r.Config.Has(self.Number)}
}

// followRoster handles the deferred frames. It is the only writer of the identity.
func (p *logPeers) followRoster(ctx context.Context) error {
	for {
		frames, err := stm.Query(ctx, func(tx *stm.Tx) *loop.Batch[deferredFrame] {
			frames := p.deferred.Take(tx)
			tx.Check(frames != nil)
			return frames
		})
		if err != nil {
			return err
		}
		for _, d := range frames.Values() {
			if err := p.handleDeferred(ctx, d); err != nil {
				return err
			}
		}
	}
}

func (p *logPeers) handleDeferred(ctx context.Context, d deferredFrame) error {
	before := p.membership.identity.Load(ctx)
	id := p.identityAfter(before, d.from, d.Frame, env.Rand(ctx).Uint64()|1)
	if id != before {
		if err := p.changeIdentity(ctx, before, id); err != nil {
			return err
		}
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		p.deferredBytes.Set(tx, p.deferredBytes.Get(tx)-d.bytes)
		if link := p.link(tx, d.from); link == nil || !link.receive(tx, id, d.Frame) {
			return nil
		}
		tx.Check(p.core.Running(tx))
		m, _ := id.Roster.Find(d.from)
		return p.core.Offer(tx, m.Number, d.Body)
	})
}

// changeIdentity stores and publishes an identity. Most changes need no sync of their own: the
// store keeps their order with all that the rules write because of them.
func (p *logPeers) changeIdentity(ctx context.Context, before, id *roster.Identity) error {
	level, refusal := store.Queued, checkStanding(id)
	if refusal != nil || before.Active() != id.Active() {
		level = store.Durable
	}
	ticket, err := p.config.Store.Apply(ctx, p.store.recordBatch(logIdentityKey, *id), level)
	if err != nil {
		return err
	}
	if err := ticket.Wait(ctx); err != nil {
		return err
	}
	if refusal != nil {
		return refusal
	}
	if id.Roster.Version == before.Roster.Version {
		p.membership.publishNonces(ctx, id)
		return nil
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { return p.publishIdentity(tx, id) })
}

// publishIdentity shows a new roster to transports and rules at once.
func (p *logPeers) publishIdentity(tx *stm.Tx, id *roster.Identity) error {
	before := p.membership.publish(tx, id)
	var ids []consensus.ID
	for _, m := range p.membership.Peers(tx) {
		ids = append(ids, m.ID)
	}
	var stayed []rule.Peer
	for _, m := range id.Roster.Members {
		if was, ok := before.Find(m.ID); ok && was.Since == m.Since {
			stayed = append(stayed, m.Number)
		}
	}

	var links []*logLink
	for _, peer := range append(ids, id.Roster.Departed...) {
		if peer == p.config.Self {
			continue
		}
		link := p.link(tx, peer)
		if link == nil {
			link = &logLink{peer, stm.NewVar(linkState{}), stm.NewVar(false)}
		}
		s := link.state.Get(tx)
		s.greeted = id.Roster.Index(peer) < 0 && before.Index(peer) < 0
		link.state.Set(tx, s)
		links = append(links, link)
	}
	p.links.Set(tx, links)

	p.core.SetPeers(tx, stayed) // drops what is queued for the former owners of reused numbers
	if id.Active() {
		p.core.SetPeers(tx, id.Roster.Numbers())
	}
	return p.core.Offer(tx, rule.Host, replog.Peers{Members: id.Roster.Numbers()})
}

// introduce implements [Log.Introduce].
func (p *logPeers) introduce(tx *stm.Tx, m LogMember) error {
	id, known := p.membership.identity.Get(tx), p.membership.introduced.Get(tx)
	if err := roster.CheckMember(m.ID, m.Meta); err != nil || m.ID == p.config.Self || p.link(tx, m.ID) != nil {
		return err
	}
	if !id.Joined() {
		return fmt.Errorf("%w: %v has not joined yet", ErrNotMember, p.config.Self)
	}
	p.membership.introduced.Set(tx, append(slices.Clone(known[max(len(known)+1-replog.MembersMax, 0):]), m))
	return p.publishIdentity(tx, id)
}
