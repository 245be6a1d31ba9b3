package abci

import (
	"context"
	"errors"
	"fmt"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

// LastConfirmed returns the block before the last in a node's store. It is the newest whose app hash a
// quorum has confirmed. Status.Power is 0.
//
// To undo a bad release, take the application back to that block or an earlier one. The node then
// executes the last block again, and keeps the new results.
func LastConfirmed(st store.Store) (Status, error) {
	s, err := load[state](st, []byte(tipKey))
	if err == nil {
		s, err = blockStore{st}.stateAt(s.Height - 1)
	}
	if errors.Is(err, store.ErrNotFound) || err == nil && s.Decision == 0 {
		return Status{}, fmt.Errorf("abci: the store has no confirmed block: %w", store.ErrNotFound)
	}
	return Status{Height: s.Height, Decision: s.Decision, AppHash: s.AppHash}, err
}

// NoteRollback records in a stopped node's store that its application was taken back to [LastConfirmed].
// Without it, the node refuses new results for a block whose Commit was interrupted.
func NoteRollback(ctx context.Context, st store.Store) error {
	w := blockStore{st}.writer()
	w.batch.Delete([]byte(inDoubtKey))
	return w.flush(ctx, store.Durable)
}

// withResults returns s with all that the application's last response has determined in another state.
func (s state) withResults(of state) state {
	s.AppHash, s.Results, s.Params, s.Next = of.AppHash, of.Results, of.Params, of.Next
	return s
}

// unconfirmed reports whether the results of a block may still be replaced. At version 0 they cannot,
// because the host has stored a digest of them.
func (s state) unconfirmed(height int64) bool { return height == s.Height && s.Version > 0 }

// replaceResults stores what the last block has led to in its second execution, and returns the new tip.
func (x *executor) replaceResults(ctx context.Context, w *writer, tip, after state, b block, r *pb.FinalizeBlockResponse) (state, error) {
	// The Cosmos SDK keeps the writes of a block without Commit, and executes it again on top of them.
	if _, err := x.blocks.Get([]byte(inDoubtKey)); err == nil {
		return tip, fmt.Errorf("%w: block %d was interrupted before Commit, and now has other results; restart the application, "+
			"which may have applied it twice, or roll it back if its release has changed", host.ErrDiverged, b.Height)
	} else if !errors.Is(err, store.ErrNotFound) {
		return tip, err
	}
	x.config.Report(fmt.Errorf("abci: replacing the unconfirmed results of block %d: the app hash was %X, and is %X", b.Height, tip.AppHash, after.AppHash))
	tip = tip.withResults(after)
	w.putResults(ctx, b, *r, x.config.Report)
	w.err = w.flush(ctx, store.Queued)
	w.batch.Put(keyOf(stateKeys, b.Height), encode(after)) // both or neither
	w.batch.Put([]byte(tipKey), encode(tip))
	return tip, w.flush(ctx, store.Durable)
}
