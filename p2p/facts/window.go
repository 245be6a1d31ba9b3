package facts

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
)

const (
	firstWindow     = 4 // facts, since nothing is known yet of the client's speed
	windowGrowthMax = 8 // times the facts of a window, since the first few may only fill a queue
)

// usage is how a client has got through one window.
type usage struct {
	facts int
	began time.Time     // when its first facts were read
	busy  time.Duration // spent on its facts, and not on waiting for the peer
}

func (u *usage) add(facts int, began, ended time.Time) {
	if u.facts == 0 {
		u.began = began
	}
	u.facts += facts
	u.busy += ended.Sub(began)
}

// resize returns the size of the next window, which should take the client at most the target.
//
// Only the client's own slowness shrinks a window, so that a pause does not cost the next burst further round
// trips. Only a rate that it has really kept up lets a window grow, since a queue takes rare facts at once
// however slowly it is drained.
func (u usage) resize(size int, target time.Duration, now time.Time) int {
	if u.facts == 0 {
		return size
	}
	within := func(took time.Duration) int {
		return int(min(FactsMax, float64(u.facts)*float64(target)/float64(max(took, 1))))
	}
	grown := max(size, min(within(now.Sub(u.began)), windowGrowthMax*u.facts))
	return max(1, min(grown, within(u.busy)))
}

// resize sizes the next window by the oldest, which is used up.
func (p *pull[F]) resize(ctx context.Context) {
	if p.cfg.WindowTime > 0 {
		p.size = min(p.granted[0].usage.resize(p.size, p.cfg.WindowTime, env.Now(ctx)), p.cfg.FactsMax)
	}
}

// work is the time that a client has spent on facts.
type work struct {
	since      time.Time     // up to when it is counted, within the message in hand
	unreported time.Duration // since the latest grant
}

// acknowledge follows a step of work, and sends a receipt if the peer has had no grant for a WindowTime of work.
// Windows that were sized before the client slowed down would otherwise hide its progress for minutes.
func (p *pull[F]) acknowledge(ctx context.Context) {
	if p.cfg.WindowTime <= 0 || p.failed != nil {
		return
	}
	now := env.Now(ctx)
	p.work = work{since: now, unreported: p.work.unreported + now.Sub(p.work.since)}
	if p.work.unreported < p.cfg.WindowTime || !p.pipe.Room() {
		return
	}
	p.failed = p.grant(granted{facts: 1, receipt: true})
}
