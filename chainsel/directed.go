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
	if err != nil && !errors.Is(err, ErrConflict) && !errors.Is(err, ErrInvalid) && !errors.Is(err, ErrLimit) {
		return err
	}
	cmd.refusal = err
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

// prefer moves the selection to the end of a branch, in steps that each fit into one batch.
func (t *selector[S]) prefer(ctx context.Context, branch []chain.Block) error {
	if len(branch) > 0 && t.beyondFinality(branch[0]) {
		return fmt.Errorf("%w: block %d is more than K = %d above the finalized %v", ErrLimit, branch[0].Header.BlockNo(), t.c.cfg.K, t.final)
	}
	end, count, bytes := t.final.Point.Hash, 0, 0
	for _, b := range slices.DeleteFunc(branch, t.beyondFinality) {
		if _, selected := t.sel.find(b.Header.Hash()); !selected {
			if parent := t.vol.by[b.Header.Prev()]; count == 0 && parent != nil && parent.linked { // a move takes the held ancestors too
				end = parent.hash()
				for h := parent; h != nil; h = t.vol.by[h.block.Header.Prev()] {
					count, bytes = count+1, bytes+blockBytes(h.block)
				}
			}
			if count > 0 && (count >= t.c.cfg.VolatileMax || bytes+blockBytes(b) > t.c.cfg.VolatileBytesMax) {
				if err := t.selectBlock(ctx, end); err != nil {
					return err
				}
				count, bytes = 0, 0
			}
			if err := t.link(b); err != nil {
				return err
			}
			count, bytes = count+1, bytes+blockBytes(b)
		}
		if b.Header.BlockNo() > t.final.BlockNo {
			end = b.Header.Hash()
		}
	}
	return t.selectBlock(ctx, end)
}

// link puts a block into the volatile part, and returns an error unless it reaches the selection.
func (t *selector[S]) link(b chain.Block) error {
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

// finalize stores the record after the switch, so that it always names a block of the stored chain.
func (t *selector[S]) finalize(ctx context.Context, b chain.Block) error {
	at := b.Header.Tip()
	if at.BlockNo <= t.final.BlockNo {
		h, err := t.c.At(ctx, at.BlockNo)
		if errors.Is(err, ErrNotFound) || err == nil && h.Tip() != at {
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
	m, err := t.choose(ctx, slices.Clone(t.vol.kids[at.Point.Hash]))
	if m == nil {
		return err
	}
	return t.commit(ctx, m)
}
