package stm

import "github.com/synodkit/synod/internal/seam"

// Simulated transactions never overlap, so the world says which of them could have. Such an attempt
// is aborted where production would abort it: at its commit if it writes, and at a read that could
// be inconsistent with an earlier one.

// contend sends the reads of an attempt that has just begun through readContended.
func (tx *Tx) contend() {
	tx.mode, tx.normal, tx.fast, tx.snap = contended, contended, 0, 0
}

// readContended remembers the first overwritten Var in tx.loser, and aborts at the second.
func (tx *Tx) readContended(c *core) {
	o := c.owner.Load()
	switch {
	case c == tx.loser || uint32(o>>32) != tx.world.Num() || !tx.world.Overwritten(uint32(o)):
	case tx.loser == nil:
		tx.loser = c
	default:
		tx.doom(aborted)
	}
}

// restartIfLost ends a contended attempt that returned err. It reports whether the body must rerun.
func (tx *Tx) restartIfLost(w seam.World, err error) bool {
	tx.normal = running
	commits := tx.end == finished && err == nil && len(tx.ws) > 0
	lost := tx.end == aborted || commits && tx.loser != nil
	var writes []write
	if commits && !lost {
		writes = tx.ws
	}
	if rerun := tx.inPlace.endIn(writes); !rerun && !lost {
		return false
	}
	w.Aborted()
	tx.settle()
	tx.restart()
	return true
}
