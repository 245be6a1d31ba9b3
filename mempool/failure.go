package mempool

import (
	"context"
	"errors"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/stm"
)

// isLocal reports whether an error of the ledger is a failure of this node rather than a verdict.
func isLocal(err error) bool { return errors.Is(err, ledger.ErrLocal) }

// failLocally handles a local failure of an admission that began on content c. If the selection has
// moved on, the ledger may have pruned that state, so the admission starts again after the next move.
// Otherwise the pool stops.
func (p *pool[S, X]) failLocally(ctx context.Context, c *content[S, X], cause error) error {
	outdated, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		if p.failed.Get(tx) != nil || p.content.Get(tx).tip != c.tip {
			return true
		}
		selected, _ := p.cfg.Selection(tx)
		tx.Check(selected.Tip() == c.tip)
		return false
	})
	switch {
	case err != nil:
		return err
	case outdated:
		return errAgain
	}
	p.close(ctx, cause)
	return p.failed.Load(ctx)
}

// unlessOutdated is failLocally for the sync task: it returns nil if another move is to be tried.
func (t *syncer[S, X]) unlessOutdated(ctx context.Context, to target[S], cause error) error {
	t.retry = false
	if !isLocal(cause) {
		return cause
	}
	outdated, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		selected, _ := t.p.cfg.Selection(tx)
		return selected.Tip() != to.fragment.Tip()
	})
	if t.retry = err == nil && outdated; t.retry {
		return nil
	}
	return cause
}
