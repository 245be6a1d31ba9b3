package abci

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// With optimistic execution, the Cosmos SDK executes each block that ProcessProposal accepts, and
// FinalizeBlock returns those results if it gets the same hash. A later ProcessProposal discards the
// writes, and from v0.54 on PrepareProposal cancels the execution. Only an acceptance replaces the hash.
// After a rejected or withdrawn proposal the accepted block is therefore displaced: FinalizeBlock would
// commit it without its writes, or fail.
//
// The note of a displacement is in the store, because the application may outlive the node.

var errRejected = errors.New("ProcessProposal has rejected the block")

// processProposal returns the application's verdict on a proposal, and notes whether it displaces a block.
func (a *adapter) processProposal(ctx context.Context, s blocks.State, b blocks.Block) error {
	verdict := a.askVerdict(s, b)
	if verdict == nil {
		a.accepted = b.Hash
	}
	if _, err := a.setDisplaced(ctx, verdict != nil); err != nil {
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	}
	return verdict
}

// processAgain repeats ProcessProposal for a decided block that may have been displaced. Doing so for
// every block would restart each execution, and would ask a new release before its migration.
func (a *adapter) processAgain(ctx context.Context, s blocks.State, b blocks.Block) error {
	wasAccepted := a.accepted == b.Hash
	unknown := a.accepted == chain.Hash{} // the node may have accepted it before its start
	a.accepted = b.Hash
	displaced, err := a.setDisplaced(ctx, false)
	if err != nil || !displaced || !wasAccepted && !unknown {
		return err
	}
	verdict := a.askVerdict(s, b)
	if !errors.Is(verdict, errRejected) {
		return verdict
	}
	if wasAccepted {
		a.config.Report(fmt.Errorf("abci: ProcessProposal has accepted block %d, and rejects it now that it is decided; "+
			"the verdict must be deterministic, or optimistic execution loses the block's writes", b.Height))
	}
	return nil // the block is decided all the same
}

// askVerdict returns nil, errRejected or host.ErrLocal.
func (a *adapter) askVerdict(s blocks.State, b blocks.Block) error {
	switch r, err := a.app.ProcessProposal(a.rules.Reportable(s).ProcessRequest(b)); {
	case err != nil:
		return fmt.Errorf("%w: %w", host.ErrLocal, err)
	case r.IsStatusUnknown():
		return fmt.Errorf("%w: %w: ProcessProposal returned status UNKNOWN", host.ErrLocal, ErrApplication)
	case !r.IsAccepted():
		return errRejected
	}
	return nil
}

// setDisplaced writes or deletes the note if that changes it, and reports whether it existed.
func (a *adapter) setDisplaced(ctx context.Context, displaced bool) (was bool, _ error) {
	key := []byte(blockstore.DisplacedKey)
	_, err := a.blocks.Get(key)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return false, err
	}
	was = err == nil
	if was == displaced {
		return was, nil
	}
	w := a.blocks.Writer()
	if displaced {
		w.Batch.Put(key, blocks.Encode(true))
	} else {
		w.Batch.Delete(key)
	}
	return was, w.Flush(env.WithoutCancel(ctx), store.Written) // a stopping node must not forget its last call
}
