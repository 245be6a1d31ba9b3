package chainsel

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel/disk"
)

// recall makes all states of the selection known: it applies what is stored after the newest snapshot that is not after the anchor. That happens once at
// most in a life, when a chain comes that leaves the selection before the block that Open went on from.
func (t *selector[S]) recall(ctx context.Context) error {
	c, sel := t.c, *t.sel
	anchor := sel.Fragment.Anchor().BlockNo
	at, state, err := stateBefore(ctx, &c.cfg, c.stored(c.base.Load(ctx)), anchor)
	if err != nil {
		return err
	}
	known := append([]S(nil), sel.states...)
	for n := at; ; n++ {
		if n > at {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			h, err := c.disk.Header(n)
			if err != nil {
				return err
			}
			if state, err = reapplied(&c.cfg, c.disk, state, h); err != nil {
				return err
			}
		}
		if n >= anchor {
			if i := int(n - anchor); i < sel.unknown {
				known[i] = state
			} else {
				break
			}
		}
	}
	sel.states, sel.unknown = known, 0
	t.sel = &sel
	return nil
}

// stateBefore is the newest state at or before a number of the selection that is stored, or where all begins.
func stateBefore[S any](ctx context.Context, cfg *Config[S], d disk.Chain, n chain.BlockNo) (at chain.BlockNo, state S, err error) {
	all, err := d.Snapshots()
	if err != nil {
		return 0, state, err
	}
	var rejected, unread error
	for _, s := range all {
		if s.At.BlockNo > n || s.Err != nil {
			continue
		}
		if state, err := restored(ctx, cfg, d, s); err == nil || errors.Is(err, ledger.ErrLocal) {
			return s.At.BlockNo, state, err
		} else if errors.Is(err, ErrRejected) {
			rejected = err
		} else if isReadFailure(err) {
			unread = err
		}
	}
	if d.Base > 0 {
		return 0, state, cmp.Or(unread, rejected, d.Corrupt("snapshots", fmt.Errorf("none of a block up to %d is of use", n)))
	}
	return 0, cfg.Initial, nil
}
