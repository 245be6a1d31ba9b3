package transport

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/p2p/account"
)

// standing decides for whose requests a peer waits before it is asked for the same items.
type standing uint8

const (
	standingTrusted standing = iota // a heavy member or a configured peer
	standingLate                    // the same, while it is suspect
	standingUseful                  // another peer that has delivered since it was last suspect
	standingUntried                 // any other peer that is not suspect
	standingSuspect
	standings
)

// standingSet has a bit for each standing.
type standingSet uint8

func (s standing) set() standingSet { return 1 << s }
func (s standing) trusted() bool    { return s <= standingLate }

// outranks reports whether s is trusted and other is not.
func (s standing) outranks(other standing) bool { return s.trusted() && !other.trusted() }

// heeds reports whether s waits for any of others. It waits for its own standing and the better
// ones, except that only a suspect waits for a suspect.
func (s standing) heeds(others standingSet) bool {
	heeded := s.set()<<1 - 1
	if s == standingUseful || s == standingUntried {
		heeded &^= standingLate.set()
	}
	return heeded&others != 0
}

// isEssential reports whether a peer, which must have a source, is a member or a configured peer.
func (g *gossip) isEssential(ctx context.Context, p *peer) bool {
	return isMember(g.seen.members, p.source.link.id) || p.source.link.conn.IsEssential(ctx)
}

// isTrusted is like isEssential, but false for a light member that is not configured.
func (g *gossip) isTrusted(ctx context.Context, p *peer) bool {
	return g.heavy[p.source.link.id] || p.source.link.conn.IsTrusted(ctx)
}

func (g *gossip) classOf(ctx context.Context, p *peer) trust.Class {
	return trust.Of(g.isEssential(ctx, p), g.isTrusted(ctx, p))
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
		heavy := t.gossip != nil && t.gossip.unmetered.Load(ctx)[l.id]
		return !heavy && !l.conn.IsTrusted(ctx)
	})
}

func (g *gossip) standingOf(ctx context.Context, p *peer) standing {
	trusted := g.isTrusted(ctx, p)
	switch suspect := g.suspect(p.fetcher); {
	case trusted && suspect:
		return standingLate
	case trusted:
		return standingTrusted
	case suspect:
		return standingSuspect
	case p.fetcher.delivered:
		return standingUseful
	}
	return standingUntried
}

// tier is the input of one run of a scheduler, which gives work to the peers of one standing.
type tier struct {
	standing
	peers []*peer // those, and all that they wait for
}

// mayAsk reports whether a peer can be given a job in this run.
func (t tier) mayAsk(p *peer) bool { return p.fetcher.job == nil && p.fetcher.standing == t.standing }

// tiers updates the standings of the suppliers, and returns a tier for each that occurs, best first.
func (g *gossip) tiers(ctx context.Context) (all []tier) {
	suppliers := g.suppliers(ctx)
	var present standingSet
	for _, p := range suppliers {
		p.fetcher.standing = g.standingOf(ctx, p)
		present |= p.fetcher.standing.set()
	}
	for s := range standings {
		if present&s.set() != 0 {
			ignored := func(p *peer) bool { return !s.heeds(p.fetcher.standing.set()) }
			all = append(all, tier{s, slices.DeleteFunc(slices.Clone(suppliers), ignored)})
		}
	}
	return all
}

// anyJob reports whether a running job matches, overdue or not. Trusted tiers ignore other peers.
func (g *gossip) anyJob(t tier, matches func(*job) bool) bool {
	return slices.ContainsFunc(g.peers, func(p *peer) bool {
		f := p.fetcher
		return f != nil && f.job != nil && !t.outranks(f.standing) && matches(f.job)
	})
}

// speedOf returns the estimate for peers of a standing. Others have no part in that of trusted peers.
func (g *gossip) speedOf(s standing) *speed {
	if s.trusted() {
		return &g.trustedSpeed
	}
	return &g.publicSpeed
}

// progress is when a part last arrived. A trickle from others does not keep trusted peers waiting.
type progress struct{ fromAnyone, fromTrusted time.Time }

func (p *progress) note(now time.Time, from standing) {
	p.fromAnyone = now
	if from.trusted() {
		p.fromTrusted = now
	}
}

func (p *progress) seenBy(s standing) time.Time {
	if s.trusted() {
		return p.fromTrusted
	}
	return p.fromAnyone
}
