package mempool

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/stm"
)

// This file answers for the selected tip while the pool is behind it. Readers cannot simply wait for
// the pool, which may never reach the tip of a fast chain.

// errOwnTask ends a wait for the pool on the task that would have to end it.
var errOwnTask = errors.New("mempool: nothing can wait for the pool in Config.Tracer, Block or BlockAt, " +
	"which run on the pool's task; use Pool.Lagging for queries there")

// errUnreached is the doubt about a block of the pool's chain that is too old to compare with the selection.
var errUnreached = fmt.Errorf("%w (the pool is over K blocks behind, perhaps on a lost fork)", ErrUnsure)

// selectedContent returns what is pending on the selected tip, given the pool's own content. It may leave
// out the rest once it has found enough.
func (p *pool[S, X]) selectedContent(tx *stm.Tx, c *content[S, X], enough func(*preview[S, X]) bool) *content[S, X] {
	f, state := p.cfg.Selection(tx)
	if f.Tip() == c.tip {
		return c
	}
	v, err := p.previewer(tx, target[S]{f, state}).until(enough)
	if err != nil {
		// The pool checks on the same state, so it either moves or stops. A stopped pool has only its own tip.
		_ = p.awaitMove(tx)
		return c
	}
	return &v.content
}

func isNeverEnough[S, X any](*preview[S, X]) bool { return false }

func (p *pool[S, X]) previewer(tx *stm.Tx, to target[S]) previewer[S, X] {
	return previewer[S, X]{p.cfg.Ledger, p.parted != nil, p.position.Get(tx), p.content.Get(tx), to}
}

// awaitMove retries tx, which has read the pool's position. It returns only if no move can come, and says why.
func (p *pool[S, X]) awaitMove(tx *stm.Tx) error {
	if err := p.failed.Get(tx); err != nil {
		return err
	}
	// A query has no context that could name its task. Only one that is about to wait pays for this.
	tx.Check(p.task.Get(tx) == seam.GoroutineID())
	return errOwnTask
}

// selectedStatus implements [Pool.Status].
func (p *pool[S, X]) selectedStatus(tx *stm.Tx, id chain.Hash) Status {
	r := p.index.find(tx, id)
	s := p.statusOf(tx, id, r)
	// A refusal names its own tip, and the Index answers for the selection already.
	mayBeOutdated := r != nil && (r.item != nil || r.stage == Included && !p.cfg.Final)
	if !mayBeOutdated {
		return s
	}
	f, state := p.cfg.Selection(tx)
	at := p.position.Get(tx)
	// A move reviews the queue only after it has set the position, and a missed block may hold a queued one.
	mayBeUnreviewed := r.stage == Queued && at.missed
	if f.Tip() == at.fragment.Tip() && !mayBeUnreviewed {
		return s
	}
	to := target[S]{f, state}
	switch {
	case r.stage == Included:
		return p.includedStatus(tx, r, to)
	case r.stage == Pending && p.isPendingOn(tx, r, to), r.stage == Queued && p.isQueuedOn(tx, r, to):
		return s
	}
	return Status{Err: p.awaitMove(tx)} // only the blocks can tell whether it has run
}

// includedStatus is the status on the selection of a transaction that is in a block of the pool's chain.
func (p *pool[S, X]) includedStatus(tx *stm.Tx, r *record[X], to target[S]) Status {
	at := p.position.Get(tx)
	shared, known := at.lastShared(to.fragment)
	switch {
	case r.at().BlockNo <= shared:
		return Status{Stage: Included, At: r.at()}
	case r.local != nil && p.isPendingOn(tx, r, to):
		return Status{Stage: Pending}
	case known: // its block is abandoned, and only the new ones can tell whether it has run again
		return Status{Err: p.awaitMove(tx)}
	case p.cfg.Index != nil:
		return p.withIndex(tx, r.id, Status{})
	}
	return Status{Err: errUnreached}
}

// isPendingOn reports whether a Snapshot of a selection holds a transaction. It checks none of the later ones.
func (p *pool[S, X]) isPendingOn(tx *stm.Tx, r *record[X], to target[S]) bool {
	valid, err := p.previewer(tx, to).isValid(r)
	return err == nil && valid
}

// isQueuedOn reports whether the ledger shows that a queued transaction has not run on a selection. One
// whose gap the unread blocks fill stays queued until the pool has moved.
func (p *pool[S, X]) isQueuedOn(tx *stm.Tx, r *record[X], to target[S]) bool {
	hasNotRun := func(it *item[X]) bool {
		state, err := p.previewer(tx, to).stateFor(it)
		if err != nil {
			return false
		}
		_, err = p.cfg.Ledger.Check(state, it.x)
		return err == nil || errors.Is(err, ErrEarly)
	}
	if hasNotRun(r.item) {
		return true
	}
	// The ledger may refuse the end of a long run at every tip, so a wait for it would never end. But
	// none of a run can be on the chain unless its first is.
	g, first := p.gaps.Get(tx), p.sequence(r.item)
	for g.holdsBefore(first) {
		first.nonce--
	}
	it, _ := g.items.Get(first)
	return hasNotRun(it)
}
