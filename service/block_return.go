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
func (o *blockOrderer) learnerHeight(tx *stm.Tx, id ID) uint64 {
	if m, _ := findMember(o.members(tx), id); m.Learner {
		return o.height(tx) + 1
	}
	return 0
}

// fetchVoteFrom waits until the seeds have a returning replica as a learner, and returns a height that lies
// between those of correct ones. For any other replica it returns 0.
func (o *blockOrderer) fetchVoteFrom(ctx context.Context) (uint64, error) {
	seeds := idsOf(o.group.seeds())
	witnesses := o.seedWitnesses(len(seeds))
	enough := func(_ *stm.Tx, heights []uint64) bool { return len(heights) >= min(2*witnesses-1, len(seeds)) }
	for o.identity.Load(ctx).Returning {
		heights := gather(ctx, seeds, enough, func(ctx context.Context, id ID) (uint64, bool) {
			response, err := o.ask(ctx, id, wire.Request{Op: wire.Genesis, Within: attemptTimeouts * o.config.Timeout})
			return response.Index, err == nil && response.Index > 0
		})
		if enough(nil, heights) {
			return slices.Sorted(slices.Values(heights))[len(heights)/2], nil
		}
		if err := env.Sleep(ctx, o.config.Timeout/4); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// awaitReturn has the replica count as joined only once it is past its former membership.
func (o *blockOrderer) awaitReturn(ctx context.Context) error {
	from := o.identity.Load(ctx).VoteFrom
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(o.height(tx) >= from || o.height(tx)+1 == from && hasMember(o.membership.Get(tx).Members, o.self))
		o.returning.Set(tx, false)
		return nil
	})
}
