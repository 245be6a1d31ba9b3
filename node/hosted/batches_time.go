package hosted

import (
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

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
