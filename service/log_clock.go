package service

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// clockLeadMax is how far a leader's clock may be ahead of a majority's and still count.
const clockLeadMax = time.Minute

// stamp returns the time of a new entry. It is this leader's, unless a majority of the voters is far
// behind that: the agreed time never decreases, so one wrong clock could freeze it for years.
func (o *logOrderer) stamp(ctx context.Context) uint64 {
	now := env.Now(ctx)
	own, earliest := stampOf(now), stampOf(now.Add(-clockLeadMax))
	probes, suspect := o.probes.Load(ctx), false
	behind := func(last probe) bool { return last.stamp < earliest && last.supported.format != plainFormat } // that format tells no time
	for _, last := range probes {
		suspect = suspect || behind(last)
	}
	if !suspect {
		return own
	}
	voters := idsOf(votersOf(peek(ctx, o.members)))
	majority := len(voters)/2 + 1
	if voters = slices.DeleteFunc(voters, func(id ID) bool { return id == o.self || !behind(probes[id]) }); len(voters) < majority {
		return own
	}
	enough := func(_ *stm.Tx, stamps []uint64) bool { return len(stamps) >= majority }
	stamps := gather(ctx, voters, enough, func(ctx context.Context, id ID) (uint64, bool) { // their last answers may just be old
		p, err := o.ping(ctx, id, o.config.Timeout)
		return p.stamp, err == nil && p.stamp < earliest
	})
	if len(stamps) < majority {
		return own
	}
	return slices.Max(stamps)
}
