package stm

import (
	"context"
	"unsafe"

	"github.com/synodkit/synod/internal/seam"
)

// Store sets v in a transaction of its own. It never waits, so it commits even if ctx has ended. In
// a simulation it is a step.
//
//go:noinline
func (v *Var[T]) Store(ctx context.Context, x T) {
	w, p := encode(v.c.kind, x)
	v.c.store(ctx, w, p, (*T)(nil))
}

func (c *core) store(ctx context.Context, w uint64, p unsafe.Pointer, t valueType) {
	if !seam.Running() && debugging.Load() == nil && c.tryStore(w, p) {
		return
	}
	_ = Do(ctx, func(tx *Tx) error { // cannot fail
		if tx.mode == special {
			tx.assign(c, w, p, t)
		} else {
			e := tx.writeTo(c)
			e.w, e.p = w, p
		}
		return nil
	})
}

// tryStore commits one write without a Tx. It does nothing and returns false if c is locked,
// reserved or waited for, or if a pinned run may need its value.
func (c *core) tryStore(w uint64, p unsafe.Pointer) bool {
	l := c.lock.Load()
	if l >= serialBit || l&waitBit != 0 || !c.lock.CompareAndSwap(l, l|lockBit) {
		return false
	}
	version, keep := next(l)
	if keep {
		c.lock.Store(l)
		return false
	}
	c.publish(w, p)
	c.lock.Store(version)
	return true
}
