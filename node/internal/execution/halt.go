package execution

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
)

// Halt returns an error that wraps ledger.ErrHalt if no child of a block may be executed.
func (x *Executor) Halt(height chain.BlockNo, state any) error {
	if x.HaltAt > 0 && height >= x.HaltAt {
		return fmt.Errorf("%w: this node is configured to execute no block after %d", ledger.ErrHalt, x.HaltAt)
	}
	if x.ext.Halt == nil {
		return nil
	}
	return x.ext.Halt(state)
}

// PendingHalt is Halt for any undecided block. A protocol that decides a block by its descendants
// leaves the last one undecided.
func (x *Executor) PendingHalt() error {
	x.Pending.mu.Lock()
	defer x.Pending.mu.Unlock()
	for _, b := range x.Pending.blocks {
		if err := x.Halt(b.Tip.BlockNo, b.State); err != nil {
			return err
		}
	}
	return nil
}
