package service

import (
	"context"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// A node that has deleted its replica returns under the same key, and has forgotten its votes. It must not
// vote at the heights of its former membership, through which it passes as it catches up.

// learnerHeight returns a height above all at which a learner has been a voter, or 0 if it is no learner.
func (r *blockRoster) learnerHeight(tx *stm.Tx, id ID) uint64 {
	if m, _ := findMember(r.members(tx), id); m.Learner {
		return r.view.height(tx) + 1
	}
	return 0
}

// fetchVoteFrom waits until the seeds have a returning replica as a learner, and returns a height that lies
// between those of correct ones. For any other replica it returns 0.
func (s *seeder) fetchVoteFrom(ctx context.Context) (uint64, error) {
	seeds := idsOf(s.configuredSeeds())
	witnesses := s.seedWitnesses(len(seeds))
	enough := func(_ *stm.Tx, heights []uint64) bool { return len(heights) >= min(2*witnesses-1, len(seeds)) }
	for s.identity.load(ctx).Returning {
		heights := gather(ctx, seeds, enough, func(ctx context.Context, id ID) (uint64, bool) {
			response, err := s.links.ask(ctx, id, wire.Request{Op: wire.Genesis, Within: attemptTimeouts * s.config.Timeout})
			return response.Index, err == nil && response.Index > 0
		})
		if enough(nil, heights) {
			return slices.Sorted(slices.Values(heights))[len(heights)/2], nil
		}
		if err := env.Sleep(ctx, s.config.Timeout/4); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// awaitReturn has the replica count as joined only once it is past its former membership.
func (r *blockRoster) awaitReturn(ctx context.Context) error {
	from := r.identity.load(ctx).VoteFrom
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(r.view.height(tx) >= from || r.view.height(tx)+1 == from && hasMember(r.membership.Get(tx).Members, r.self))
		r.returning.Set(tx, false)
		return nil
	})
}
