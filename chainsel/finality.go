package chainsel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// ErrConflict says that a block is not known to descend from the finalized block.
var ErrConflict = errors.New("chainsel: the block does not extend the finalized chain")

// command is a call of Prefer, Finalize, Execute or Jump for the selection task.
type command struct {
	branch   []chain.Block
	finalize bool
	snapshot *chain.Snapshot
	execute  *chain.Hash
	done     *stm.Var[bool]
	refusal  error // written before done
}

func (c *database[S]) Finalized(tx *stm.Tx) chain.Tip {
	if c.cfg.ExternalFinality {
		return c.final.Get(tx)
	}
	return c.sel.Get(tx).Fragment.Anchor()
}

func (c *database[S]) Prefer(ctx context.Context, branch []chain.Block) error {
	return c.direct(ctx, &command{branch: slices.Clone(branch)})
}

func (c *database[S]) Finalize(ctx context.Context, b chain.Block) error {
	return c.direct(ctx, &command{branch: []chain.Block{b}, finalize: true})
}

// direct checks the new blocks of a command, and waits until the selection task has carried it out.
func (c *database[S]) direct(ctx context.Context, cmd *command) error {
	if !c.cfg.ExternalFinality {
		return fmt.Errorf("chainsel: Prefer and Finalize need Config.ExternalFinality: %w", errors.ErrUnsupported)
	}
	sel := c.sel.Load(ctx)
	for i, b := range cmd.branch {
		if b.Header == nil {
			return fmt.Errorf("%w: no header", ErrInvalid)
		}
		var err error
		if i > 0 {
			err = follows(cmd.branch[i-1].Header.Tip(), b.Header)
		}
		if _, selected := sel.find(b.Header.Hash()); !selected && err == nil {
			err = c.cfg.check(b)
		}
		if err != nil {
			return &InvalidError{b.Header.Tip(), err}
		}
	}
	return c.await(ctx, cmd)
}

// await hands a command to the selection task and returns its refusal.
func (c *database[S]) await(ctx context.Context, cmd *command) error {
	cmd.done = stm.NewVar(false)
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		if err := c.ended.Get(tx); err != nil {
			return err
		}
		tx.Check(c.command.Get(tx) == nil)
		c.command.Set(tx, cmd)
		return nil
	})
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if cmd.done.Get(tx) {
			return cmd.refusal
		}
		return cmp.Or(c.ended.Get(tx), stm.ErrRetry)
	})
}

// finalized returns the stored finalized block, which must be on sel.
func (r *resumption[S]) finalized(sel *selection[S]) (chain.Tip, error) {
	anchor := sel.Fragment.Anchor()
	if !r.cfg.ExternalFinality {
		return anchor, nil
	}
	final, found, err := r.disk.Finalized()
	if !found {
		final = chain.Tip{BlockNo: r.ends.Anchor, Point: anchor.Point}
	}
	switch selected, _ := sel.Lookup(final.Point.Hash); {
	case err != nil:
	case final.BlockNo < anchor.BlockNo:
		err = fmt.Errorf("chainsel: Config.K is %d, but %d stored blocks are not final", r.cfg.K, sel.Tip().BlockNo-final.BlockNo)
	case selected != final:
		err = r.disk.Corrupt("finalized block", fmt.Errorf("%v is not on the chain", final))
	}
	return final, err
}

func (s selection[S]) Lookup(hash chain.Hash) (chain.Tip, bool) {
	if i, ok := s.find(hash); ok {
		return s.tipAt(i), true
	}
	return chain.Tip{}, false
}
