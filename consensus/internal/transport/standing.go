package transport

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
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

func (fj *fetchJobs) standingOf(ctx context.Context, p *peer) standing {
	trusted := fj.peers.isTrusted(ctx, p)
	switch suspect := fj.suspect(p.fetcher); {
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

// suppliers returns the peers that can be fetched from, starting at a random one.
func (fj *fetchJobs) suppliers(ctx context.Context) []*peer {
	all := make([]*peer, 0, len(fj.peers.all))
	for _, p := range fj.peers.all {
		if p.fetcher != nil && p.source != nil {
			all = append(all, p)
		}
	}
	if len(all) < 2 {
		return all
	}
	first := env.Rand(ctx).IntN(len(all))
	return slices.Concat(all[first:], all[:first])
}

// tiers updates the standings of the suppliers, and returns a tier for each that occurs, best first.
func (fj *fetchJobs) tiers(ctx context.Context) (all []tier) {
	suppliers := fj.suppliers(ctx)
	var present standingSet
	for _, p := range suppliers {
		p.fetcher.standing = fj.standingOf(ctx, p)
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
func (fj *fetchJobs) anyJob(t tier, matches func(*job) bool) bool {
	return slices.ContainsFunc(fj.peers.all, func(p *peer) bool {
		f := p.fetcher
		return f != nil && f.job != nil && !t.outranks(f.standing) && matches(f.job)
	})
}

// speedOf returns the estimate for peers of a standing. Others have no part in that of trusted peers.
func (fj *fetchJobs) speedOf(s standing) *speed {
	if s.trusted() {
		return &fj.trustedSpeed
	}
	return &fj.publicSpeed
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
