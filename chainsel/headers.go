package chainsel

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
)

// compare orders two chains by their last headers.
func (c *Config[S]) compare(a, b *chain.Header) int {
	if c.CompareHeaders != nil {
		return c.CompareHeaders(a, b)
	}
	return c.Order.Compare(a.Tip(), b.Tip())
}

// why returns the reason that Order gives, if Order made the decision.
func (c *Config[S]) why(better, worse chain.Tip) string {
	if c.CompareHeaders != nil {
		return ""
	}
	return why(c.Order, better, worse)
}

// beats reports whether the chain that ends in h is better than the selection.
func (t *selector[S]) beats(h *chain.Header) bool {
	if f := t.sel.Fragment; f.Len() > 0 {
		return t.c.cfg.compare(h, f.At(f.Len()-1)) > 0
	}
	// A selection of only its anchor has no header to compare with, and h extends it.
	return t.c.cfg.CompareHeaders != nil || t.c.Better(h.Tip(), t.sel.Tip())
}

// apply returns the state after a linked block.
func (t *selector[S]) apply(ctx context.Context, before S, b chain.Block) (S, error) {
	if check := t.c.cfg.CheckLink; check != nil {
		parent, err := t.parent(ctx, b.Header)
		if err != nil { // an unreadable parent must not get the block remembered as invalid
			return before, fmt.Errorf("%w: %w", ledger.ErrLocal, err)
		}
		if err := check(parent, b.Header, before); err != nil {
			return before, err
		}
	}
	return t.c.cfg.Ledger.Apply(before, b)
}

// parent returns the header before a linked one, or nil for the genesis.
func (t *selector[S]) parent(ctx context.Context, h *chain.Header) (*chain.Header, error) {
	if p := t.vol.by[h.Prev()]; p != nil {
		return p.block.Header, nil
	}
	if h.BlockNo() == 1 {
		return nil, nil
	}
	return t.c.At(ctx, h.BlockNo()-1)
}

// replayError returns the error for a stored block that the ledger does not apply. The block has
// matched its hashes, so that says nothing against the store.
func replayError(h *chain.Header, err error) error {
	if errors.Is(err, ledger.ErrLocal) || errors.Is(err, ledger.ErrHalt) {
		return fmt.Errorf("chainsel: applying stored block %d: %w", h.BlockNo(), err)
	}
	return fmt.Errorf("%w: block %d was accepted under other rules (run that release, or roll back below the block): %w", ErrRejected, h.BlockNo(), err)
}
