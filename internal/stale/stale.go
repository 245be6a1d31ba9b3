package stale

import (
	"context"
	"maps"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// A proposal waits for a part of its age, within these numbers of timeouts. One that is merely slow thus
// loses little.
const (
	ageDivisor  = 2
	timeoutsMin = 2
	timeoutsMax = 8
)

// Age returns how much of a proposal's age counts: none on a replica that does not vote, and otherwise
// all but the time that the height has taken.
func Age(s host.Status, now time.Time, age time.Duration) time.Duration {
	switch {
	case !s.Voting:
		return 0
	case s.Idle:
		return age
	}
	return age - now.Sub(s.Since)
}

// Wait returns for how long a stale proposal is put off.
func Wait(age, timeout time.Duration) time.Duration {
	return min(max(age/ageDivisor, timeoutsMin*timeout), timeoutsMax*timeout)
}

// Proposals holds the stale proposals of undecided heights.
type Proposals struct {
	timeout   time.Duration
	until     map[proposal]time.Time
	contested *stm.Var[uint64] // the highest height that needs a rival, or 0
	accepted  uint64           // the highest height with a valid proposal
}

type proposal struct {
	height uint64
	id     chain.Hash
}

// New takes the timeout of a first round.
func New(timeout time.Duration) *Proposals {
	return &Proposals{timeout: timeout, until: map[proposal]time.Time{}, contested: stm.NewVar(uint64(0)).Label("stale.contested")}
}

// Hold returns a *host.Later until a stale proposal has waited long enough, and then nil.
func (p *Proposals) Hold(ctx context.Context, height uint64, id chain.Hash, age time.Duration) error {
	now := env.Now(ctx)
	key := proposal{height, id}
	if _, held := p.until[key]; !held {
		p.until[key] = now.Add(Wait(age, p.timeout))
		if height > max(p.accepted, p.contested.Load(ctx)) {
			p.contested.Store(ctx, height)
		}
	}
	if wait := p.until[key].Sub(now); wait > 0 {
		return &host.Later{Wait: min(wait, p.timeout)}
	}
	return nil
}

// WantsRival reports whether a block is due because of a stale proposal.
func (p *Proposals) WantsRival(tx *stm.Tx) bool { return p.contested.Get(tx) > 0 }

// Accepted says that a height has a valid proposal. A pipelined protocol would otherwise go on making
// blocks until that is decided, and on slow links those could look stale in turn.
func (p *Proposals) Accepted(ctx context.Context, height uint64) {
	p.accepted = max(p.accepted, height)
	if contested := p.contested.Load(ctx); contested > 0 && contested <= height {
		p.contested.Store(ctx, 0)
	}
}

// Decided forgets the proposals up to a height.
func (p *Proposals) Decided(ctx context.Context, height uint64) {
	p.Accepted(ctx, height)
	maps.DeleteFunc(p.until, func(key proposal, _ time.Time) bool { return key.height <= height })
}
