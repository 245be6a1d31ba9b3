package hosted

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// A block has the latest slot of its batches. Any validator can begin rounds on a quiet chain, and the
// others must not let it make blocks with the time at which the chain became quiet.

// batchAgeMax is more than a block's limit, since a batch takes several rounds to be ordered.
func (a *batchApp) batchAgeMax() time.Duration { return a.Interval + 4*a.Timeout }

// statedIsStale reports whether the next block could be stale if the validator repeated its slot. The
// time that the block of that slot took does not count, or on slow links each block would ask for another.
func (a *batchApp) statedIsStale(tx *stm.Tx) bool {
	tip := a.tip(tx).Point.Slot
	return tip >= a.slots.stated &&
		a.now(tx).Sub(a.Genesis.SlotStart(tip)) > a.batchAgeMax() &&
		env.Time(tx).Sub(a.slots.reachedAt) > a.batchAgeMax()
}

// checkStaleBatch makes transactions wait while both their batch and the tip are stale. A leader could
// otherwise have them ordered with nothing but the batches from before a quiet period.
func (a *batchApp) checkStaleBatch(ctx context.Context, b batch, payload []byte) error {
	tip, err := stm.Query(ctx, a.tip)
	if err != nil || len(b.txs) == 0 {
		return err
	}
	earliest := chain.Point{Slot: max(b.slot, tip.Point.Slot+1), Hash: chain.HashOf(payload)}
	return a.checkStale(ctx, chain.Tip{Point: earliest, BlockNo: tip.BlockNo + 1}, a.batchAgeMax())
}
