package mempool

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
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

// unreadableError names the block of the selection at which a move has failed.
type unreadableError struct {
	at  chain.Point
	err error
}

func (e *unreadableError) Error() string { return e.err.Error() }
func (e *unreadableError) Unwrap() error { return e.err }

// movesWithin is how long a block that leaves the selection may be gone before the selection shows that.
const movesWithin = 5 * time.Second

// unlessMoved handles a block that could not be read. It returns nil if the selection moves within a moment,
// since the block may have left it. If the block is still selected then, the pool is stalled, and says so.
func (t *syncer[S, X]) unlessMoved(ctx context.Context, to target[S], cause error) error {
	until := env.Now(ctx).Add(movesWithin)
	now, err := stm.Query(ctx, func(tx *stm.Tx) chain.Fragment {
		now, _ := t.p.cfg.Selection(tx)
		tx.Check(now.Tip() != to.fragment.Tip() || env.Reached(tx, until))
		return now
	})
	if err != nil || now.Tip() == to.fragment.Tip() {
		return cause
	}
	t.retry = true // even if the selection is back at the pool's tip, since the move may have had other work
	unreadable, ok := errors.AsType[*unreadableError](cause)
	if !ok {
		return nil
	}
	if _, selected := now.Index(unreadable.at); selected {
		c := t.p.content.Load(ctx)
		t.p.cfg.Tracer.Emit(ctx, Event{Tip: c.tip, Err: cause, Move: Move{From: c.tip, To: c.tip, Count: c.size.count}})
	}
	return nil
}
