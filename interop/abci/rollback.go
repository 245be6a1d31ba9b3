package abci

import (
	"context"
	"errors"
	"fmt"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// LastConfirmed returns the block before the last in a node's store. It is the newest whose app hash a
// quorum has confirmed. Status.Power is 0.
//
// To undo a bad release, take the application back to that block or an earlier one. The node then
// executes the last block again, and keeps the new results.
func LastConfirmed(st store.Store) (Status, error) {
	s, err := blockstore.Load[blocks.State](st, []byte(blockstore.TipKey))
	if err == nil {
		s, err = blockstore.Store{st}.StateAt(s.Height - 1)
	}
	if errors.Is(err, store.ErrNotFound) || err == nil && s.Decision == 0 {
		return Status{}, fmt.Errorf("abci: the store has no confirmed block: %w", store.ErrNotFound)
	}
	return Status{Height: s.Height, Decision: s.Decision, AppHash: s.AppHash}, err
}

// NoteRollback records in a stopped node's store that its application was taken back to [LastConfirmed].
// Without it, the node refuses new results for a block whose Commit was interrupted.
func NoteRollback(ctx context.Context, st store.Store) error {
	w := blockstore.Store{st}.Writer()
	w.Batch.Delete([]byte(blockstore.InDoubtKey))
	return w.Flush(ctx, store.Durable)
}

// replaceResults stores what the last block has led to in its second execution, and returns the new tip.
func (x *executor) replaceResults(ctx context.Context, w *blockstore.Writer, tip, after blocks.State, b blocks.Block, r *pb.FinalizeBlockResponse) (blocks.State, error) {
	// The Cosmos SDK keeps the writes of a block without Commit, and executes it again on top of them.
	if _, err := x.blocks.Get([]byte(blockstore.InDoubtKey)); err == nil {
		return tip, fmt.Errorf("%w: block %d was interrupted before Commit, and now has other results; restart the application, "+
			"which may have applied it twice, or roll it back if its release has changed", host.ErrDiverged, b.Height)
	} else if !errors.Is(err, store.ErrNotFound) {
		return tip, err
	}
	x.config.Report(fmt.Errorf("abci: replacing the unconfirmed results of block %d: the app hash was %X, and is %X", b.Height, tip.AppHash, after.AppHash))
	tip = tip.WithResults(after)
	w.PutResults(ctx, b, *r, x.config.Report)
	w.Err = w.Flush(ctx, store.Queued)
	w.Batch.Put(blockstore.KeyOf(blockstore.StateKeys, b.Height), blocks.Encode(after)) // both or neither
	w.Batch.Put([]byte(blockstore.TipKey), blocks.Encode(tip))
	return tip, w.Flush(ctx, store.Durable)
}
