package hosted

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/stm"
)

// CheckBatchTime returns a *host.Later for a batch that is stale or from the future.
func (a *batchApp) CheckBatchTime(ctx context.Context, b blockapp.Batch, payload []byte) error {
	now, err := stm.Query(ctx, a.Now)
	if err != nil {
		return err
	}
	if b.Slot > a.Genesis.SlotAt(now.Add(blockapp.ClockTolerance)) {
		a.warn(ctx, fmt.Errorf("consensus: a batch of slot %d came in slot %d: its maker's clock is fast, or ours is slow", b.Slot, a.Genesis.SlotAt(now)))
		return &host.Later{Wait: blockapp.ClockTolerance}
	}
	return a.checkStaleBatch(ctx, b, payload)
}

// BatchAgeMax is more than a block's limit, since a batch takes several rounds to be ordered.
func (a *batchApp) BatchAgeMax() time.Duration { return a.Interval + 4*a.Timeout }

// checkStaleBatch makes transactions wait while both their batch and the tip are stale. A leader could
// otherwise have them ordered with nothing but the batches from before a quiet period.
func (a *batchApp) checkStaleBatch(ctx context.Context, b blockapp.Batch, payload []byte) error {
	tip, err := stm.Query(ctx, a.tip)
	if err != nil || len(b.Txs) == 0 {
		return err
	}
	earliest := chain.Point{Slot: max(b.Slot, tip.Point.Slot+1), Hash: chain.HashOf(payload)}
	return a.checkStale(ctx, chain.Tip{Point: earliest, BlockNo: tip.BlockNo + 1}, a.BatchAgeMax())
}

// A block has the latest slot of its batches. Any validator can begin rounds on a quiet chain, and the
// others must not let it make blocks with the time at which the chain became quiet.

// statedIsStale reports whether the next block could be stale if the validator repeated its slot. The
// time that the block of that slot took does not count, or on slow links each block would ask for another.
func (a *batchApp) statedIsStale(tx *stm.Tx) bool {
	tip := a.tip(tx).Point.Slot
	return tip >= a.slots.stated &&
		a.Now(tx).Sub(a.Genesis.SlotStart(tip)) > a.BatchAgeMax() &&
		env.Time(tx).Sub(a.slots.reachedAt) > a.BatchAgeMax()
}
