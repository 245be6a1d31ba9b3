package transport

import (
	"context"
	"slices"
	"time"
)

// standing decides for whose requests a peer waits before it is asked for the same items.
type standing uint8

const (
	standingEssential standing = iota // a member or a configured peer
	standingLate                      // the same, while it is suspect
	standingUseful                    // a public peer that has delivered since it was last suspect
	standingUntried                   // any other public peer that is not suspect
	standingSuspect
	standings
)

// standingSet has a bit for each standing.
type standingSet uint8

func (s standing) set() standingSet { return 1 << s }
func (s standing) essential() bool  { return s <= standingLate }

// outranks reports whether s is essential and other is public.
func (s standing) outranks(other standing) bool { return s.essential() && !other.essential() }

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

func (g *gossip) standingOf(ctx context.Context, p *peer) standing {
	essential := g.isEssential(ctx, p)
	switch suspect := g.suspect(p.fetcher); {
	case essential && suspect:
		return standingLate
	case essential:
		return standingEssential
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

// anyJob reports whether a running job matches, overdue or not. Essential tiers ignore public peers.
func (g *gossip) anyJob(t tier, matches func(*job) bool) bool {
	return slices.ContainsFunc(g.peers, func(p *peer) bool {
		f := p.fetcher
		return f != nil && f.job != nil && !t.outranks(f.standing) && matches(f.job)
	})
}

// speedOf returns the estimate for peers of a standing. Public peers have no part in that of the others.
func (g *gossip) speedOf(s standing) *speed {
	if s.essential() {
		return &g.essentialSpeed
	}
	return &g.publicSpeed
}

// progress is when a part last arrived. A trickle from public peers does not keep the others waiting.
type progress struct{ fromAnyone, fromEssential time.Time }

func (p *progress) note(now time.Time, from standing) {
	p.fromAnyone = now
	if from.essential() {
		p.fromEssential = now
	}
}

func (p *progress) seenBy(s standing) time.Time {
	if s.essential() {
		return p.fromEssential
	}
	return p.fromAnyone
}
