package history

import "github.com/synodkit/synod/stm"

// Lag returns how many final blocks the index has yet to add.
func (x *Index) Lag(tx *stm.Tx) uint64 {
	final, indexed := x.cfg.Finalized(tx).BlockNo, x.view.Get(tx).Tip.BlockNo
	return uint64(final - min(final, indexed))
}
