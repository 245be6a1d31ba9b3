package chainsel

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	whyDirected = "chosen by votes"
	whyFinal    = "it conflicts with the finalized block"
	whyLag      = "finality lags by K blocks"
)

// beyondFinality reports whether selecting a block would push the finalized one out of the last K.
func (t *selector[S]) beyondFinality(b chain.Block) bool {
	return t.c.cfg.ExternalFinality && b.Header.BlockNo() > t.final.BlockNo+chain.BlockNo(t.c.cfg.K)
}

// ruledOut reports whether a linked block conflicts with the finalized one. Such blocks stay in the
// volatile part, because a mempool reads rolled-back blocks to get their transactions back.
func (t *selector[S]) ruledOut(h *held[S]) bool {
	for t.c.cfg.ExternalFinality && h != nil {
		if h.block.Header.BlockNo() <= t.final.BlockNo {
			return true
		}
		h = t.vol.by[h.block.Header.Prev()]
	}
	return false
}

// obey carries out the waiting command, if there is one. Its error ends the selection task.
func (t *selector[S]) obey(ctx context.Context) error {
	cmd := t.c.command.Load(ctx)
	if cmd == nil {
		return nil
	}
	var err error
	switch {
	case cmd.snapshot != nil:
		err = t.jump(ctx, *cmd.snapshot)
	case cmd.execute != nil:
		err = t.execute(ctx, *cmd.execute)
	case cmd.finalize:
		err = t.finalize(ctx, cmd.branch[0])
	default:
		err = t.prefer(ctx, cmd.branch)
	}
	// A refusal is the caller's business. Any other error is a failure of this node.
	refused := errors.Is(err, ErrConflict) || errors.Is(err, ErrInvalid) || errors.Is(err, ErrLimit)
	if err != nil && !refused {
		return err
	}
	cmd.refusal = err
	// A refused branch leaves its linked blocks in the volatile part, perhaps beyond the limits.
	if err := t.trim(ctx); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		t.publish(tx)
		t.c.command.Set(tx, nil)
		cmd.done.Set(tx, true)
		return nil
	})
}

func (t *selector[S]) conflict(b chain.Block) error {
	return fmt.Errorf("%w: block %v, finalized is %v", ErrConflict, b.Header.Tip(), t.final)
}

// prefer moves the selection to the end of a branch, in steps that each fit into one batch. It leaves
// out the blocks more than K above the finalized one. An empty branch selects the finalized block.
func (t *selector[S]) prefer(ctx context.Context, branch []chain.Block) error {
	// Nothing would be left of this branch. It would then count as empty and roll the selection back,
	// and finalize would record a block that is not on the chain.
	if len(branch) > 0 && t.beyondFinality(branch[0]) {
		return fmt.Errorf("%w: block %d is more than K = %d above the finalized %v",
			ErrLimit, branch[0].Header.BlockNo(), t.c.cfg.K, t.final)
	}
	next := directedStep{end: t.final.Point.Hash}
	for _, b := range slices.DeleteFunc(branch, t.beyondFinality) {
		if _, selected := t.sel.find(b.Header.Hash()); !selected {
			if err := t.addToStep(ctx, &next, b); err != nil {
				return err
			}
		}
		// Chain.Prefer asks for blocks after the finalized one, but earlier ones get this far if they are
		// selected. Ending at one of them would roll the finalized block back.
		if b.Header.BlockNo() > t.final.BlockNo {
			next.end = b.Header.Hash()
		}
	}
	return t.selectBlock(ctx, next.end)
}

// directedStep is a move of the selection that prefer is putting together.
type directedStep struct {
	end           chain.Hash // the block that becomes the tip
	blocks, bytes int        // that the move adds to the selection
}

// addToStep links a block that is not selected, and counts it towards a step. If the step has no room
// for the block, it first selects the step's end, and the block begins the next step.
func (t *selector[S]) addToStep(ctx context.Context, step *directedStep, b chain.Block) error {
	// A branch may continue a fork in the volatile part. The move then writes that fork too, so the
	// step begins with it (TestPreferCountsTheHeldPartOfAFork). A parent that is not linked cannot be
	// selected, and link refuses its child.
	parent := t.vol.by[b.Header.Prev()]
	continuesFork := step.blocks == 0 && parent != nil && parent.linked
	if continuesFork {
		step.end = parent.hash()
		for h := parent; h != nil; h = t.vol.by[h.block.Header.Prev()] {
			step.blocks++
			step.bytes += blockBytes(h.block)
		}
	}

	// Config guarantees that a move within the limits of the volatile part fits into one batch of the
	// store. An empty step takes a block of any size, since there is nothing to select before it.
	full := step.blocks >= t.c.cfg.VolatileMax || step.bytes+blockBytes(b) > t.c.cfg.VolatileBytesMax
	if step.blocks > 0 && full {
		if err := t.selectBlock(ctx, step.end); err != nil {
			return err
		}
		step.blocks, step.bytes = 0, 0
	}

	if err := t.link(b); err != nil {
		return err
	}
	step.blocks++
	step.bytes += blockBytes(b)
	return nil
}

// link puts a block into the volatile part, and returns an error unless it reaches the selection.
func (t *selector[S]) link(b chain.Block) error {
	// The caller has not found b in the selection, which reaches back only to its anchor. So b rivals
	// a final block, or lies before the anchor, where even a true ancestor is refused.
	if b.Header.BlockNo() <= t.final.BlockNo {
		return t.conflict(b)
	}
	t.admit(b)
	if h := t.vol.by[b.Header.Hash()]; h != nil && h.linked {
		return nil
	}
	if r := t.fate[b.Header.Hash()]; r.Verdict == Invalid {
		return r.Err
	}
	return t.conflict(b)
}

// selectBlock makes a selected or linked block the tip.
func (t *selector[S]) selectBlock(ctx context.Context, hash chain.Hash) error {
	if hash == t.sel.Tip().Point.Hash {
		return nil
	}
	if at, selected := t.sel.find(hash); selected {
		return t.commit(ctx, &move[S]{at: at, why: whyDirected})
	}
	if err := t.execute(ctx, hash); err != nil {
		return err
	}
	m, err := t.moveTo(t.vol.by[hash])
	if err != nil {
		return err
	}
	m.why = whyDirected
	return t.commit(ctx, m)
}

// finalize selects a block if necessary, and makes it the finalized one. It stores the record after
// the switch, so that it always names a block of the stored chain.
func (t *selector[S]) finalize(ctx context.Context, b chain.Block) error {
	at := b.Header.Tip()
	if at.BlockNo <= t.final.BlockNo { // finality never moves back, so only compare
		h, err := t.c.At(ctx, at.BlockNo)
		// A pruned block is not known to be an ancestor of the finalized one.
		if errors.Is(err, ErrNotFound) || (err == nil && h.Tip() != at) {
			return t.conflict(b)
		}
		return err
	}
	_, selected := t.sel.find(at.Point.Hash)
	if !selected {
		if err := t.prefer(ctx, []chain.Block{b}); err != nil {
			return err
		}
	}
	batch := new(store.Batch)
	t.c.disk.Finalize(batch, at)
	if err := applied(ctx, t.c.cfg.Store, batch, t.c.cfg.Durability); err != nil {
		return fmt.Errorf("chainsel: storing %v as finalized: %w", at, err)
	}
	t.final = at
	if selected {
		return nil
	}
	// The block's descendants lost against the old selection when they came, and no later round would
	// look at them again.
	m, err := t.choose(ctx, slices.Clone(t.vol.kids[at.Point.Hash]))
	if m == nil {
		return err
	}
	return t.commit(ctx, m)
}
