package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
)

// Rollback makes a stopped node forget what a faulty release has computed above a height. Call it
// with the repaired ledger and the node's own configuration; Network and Peers are not needed.
//
// It discards the saved states above the height, and those blocks above it that are not final. The
// next [Start] executes the final ones again. Signing records stay, so the node cannot equivocate. It
// returns the new tip.
//
// After an error nothing has changed. The error wraps chainsel.ErrNotFound if the height is above
// the tip or no earlier state is left, and chainsel.ErrRejected if the ledger refuses a block that
// would stay. Only [Export] can undo a final block.
func Rollback[S, X any](ctx context.Context, cfg Config[S, X], height chain.BlockNo) (chain.Tip, error) {
	return rollback(ctx, eraseSettings(cfg), height)
}

//go:noinline
func rollback(ctx context.Context, cfg *settings, height chain.BlockNo) (chain.Tip, error) {
	v, err := openStopped(ctx, cfg)
	if err != nil {
		return chain.Tip{}, err
	}
	final, err := v.storedFinal()
	if err != nil {
		return chain.Tip{}, err
	}
	tip, err := chainsel.Rewind(ctx, v.chainConfig(), height, max(height, final))
	if errors.Is(err, chainsel.ErrRejected) {
		err = fmt.Errorf("node: a rollback keeps the blocks up to %d, and those up to %d are final; if the other nodes have other blocks, "+
			"restore this one from them; to undo a final block everywhere, export the state before it: %w",
			max(height, final), final, err)
	}
	return tip, err
}

// openStopped returns a view of the store of a node that does not run. It has no open chain.
func openStopped(ctx context.Context, cfg *settings) (*chainView, error) {
	cfg.offline = true
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	if _, err := StoredConsensus(cfg.Store, cfg.Genesis); err != nil { // checkIdentity would bind an empty store
		return nil, err
	}
	if err := checkIdentity(ctx, cfg.Store, cfg.Genesis, cfg.Engine); err != nil {
		return nil, err
	}
	if l := cfg.extensions.Slashing; l != nil {
		l.SetEvidenceVerifier(cfg.Engine.verifyEvidence)
	}
	v, err := newChainView(cfg)
	if err != nil {
		return nil, err
	}
	return v, v.openForks()
}

// storedFinal returns the height of the last final block in the store.
func (v *chainView) storedFinal() (chain.BlockNo, error) {
	ends, _, err := v.stored().Ends()
	if err != nil || !v.cfg.rollsBack() {
		return ends.Tip.BlockNo, err
	}
	voted, _, err := v.stored().Finalized()
	return max(ends.Anchor, voted.BlockNo), err
}
