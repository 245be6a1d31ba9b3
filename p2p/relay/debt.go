package relay

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/stm"
)

// These bound the wait for a rival. Without them, one slow peer would stop both the sync and the producer.
const (
	debtMax      = time.Minute
	headerCredit = 20 * time.Millisecond // what a header earns back that is higher than any before
	ignoreFor    = time.Hour             // a rival whose debt has reached debtMax
	chargeEvery  = time.Second
)

// awaited returns the indices of the rivals that keep this node from fetching a better chain, or from making a block.
func (b *blocks) awaited(tx *stm.Tx) (indices []int) {
	rivals, ours := b.rivals.Get(tx), b.selection(tx)
	if len(rivals) == 0 {
		return nil
	}
	var better []*chainsync.Candidate
	for _, c := range b.candidates.All(tx) {
		if theirs := c.Fragment(tx); b.chain.BetterChain(theirs, ours) && b.isReachable(tx, theirs) {
			better = append(better, c)
		}
	}
	for i, r := range rivals {
		isLimited := func(c *chainsync.Candidate) bool {
			_, limited := b.limit(tx, c, r)
			return limited
		}
		wantsDeepSwitch := slices.Contains(better, r.Candidate) && b.forksDeep(r.Fragment(tx), ours) && b.counts(tx, r)
		if wantsDeepSwitch || slices.ContainsFunc(better, isLimited) {
			indices = append(indices, i)
		}
	}
	return indices
}

// forksDeep reports whether a switch to a reachable chain would roll back at least K/2 blocks. On a slow link,
// further blocks of our own could become final first.
func (b *blocks) forksDeep(theirs, ours chain.Fragment) bool {
	fork, _ := theirs.Intersect(ours)
	lastShared, _ := ours.Index(fork)
	return 2*(ours.Len()-1-lastShared) >= b.chain.K()
}

// chargeRivals charges each second of waiting to the rivals that cause it.
func (b *blocks) chargeRivals(ctx context.Context) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			debtors := b.debtors(tx)
			if len(debtors) == 0 {
				return stm.ErrRetry
			}
			rivals := slices.Clone(b.rivals.Get(tx))
			for _, i := range debtors {
				b.credit(tx, &rivals[i])
				rivals[i].charge(env.Time(tx))
			}
			b.rivals.Set(tx, rivals)
			return nil
		})
		if err != nil {
			return err
		}
		if err := env.Sleep(ctx, chargeEvery); err != nil {
			return err
		}
	}
}

// debtors returns the indices of the awaited rivals that owe headers or bodies. If none does, the comparisons
// decide nothing, as when three chains beat each other in a circle. All are charged then, so that the wait ends.
func (b *blocks) debtors(tx *stm.Tx) []int {
	awaited := b.awaited(tx)
	owing := slices.DeleteFunc(slices.Clone(awaited), func(i int) bool {
		r := b.rivals.Get(tx)[i]
		return b.isRead(tx, r.Candidate) && !b.owesBodies(tx, r)
	})
	if len(owing) > 0 {
		return owing
	}
	return awaited
}

func (b *blocks) owesBodies(tx *stm.Tx, r rival) bool {
	return b.chain.BetterChain(b.allowed(tx, r.Candidate), b.selection(tx))
}

// credit lowers a rival's debt for what has arrived of its chain. Only new heights count, so a peer earns nothing by repeating itself.
func (b *blocks) credit(tx *stm.Tx, r *rival) {
	theirs := r.Fragment(tx)
	if height := theirs.Tip().BlockNo; height > r.header {
		headers := min(height-r.header, chain.BlockNo(debtMax/headerCredit))
		r.header, r.debt = height, max(0, r.debt-time.Duration(headers)*headerCredit)
	}
	// A peer that lags on our own chain owes no body, and must earn nothing for those that we have.
	if height, _ := b.fetched(tx, theirs); height > r.body && b.owesBodies(tx, *r) {
		r.body, r.debt = height, 0
	}
}

// charge adds the coming interval to the debt, unless that has reached its limit.
func (r *rival) charge(now time.Time) {
	if r.debt >= debtMax {
		r.debt, r.ignoredUntil = 0, now.Add(ignoreFor)
		return
	}
	r.debt += chargeEvery
}
