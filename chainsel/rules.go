package chainsel

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

// K returns Config.K.
func (c *Chain[S]) K() int { return c.db.K() }

// VolatileMax returns Config.VolatileMax, or its default. No fork with more blocks can win.
func (c *Chain[S]) VolatileMax() int { return c.db.VolatileMax() }

// QueueLimits returns how many blocks, and how many bytes of them, may wait for the selection task
// before AddBlock waits too. See Config.QueueMax.
func (c *Chain[S]) QueueLimits() (blocks, bytes int) { return c.db.QueueLimits() }

// CheckHeader returns the result of Config.CheckHeader, or nil if that is not set.
func (c *Chain[S]) CheckHeader(h *chain.Header) error { return c.db.CheckHeader(h) }

// BetterChain reports whether a is strictly better than b in the order that selects: that of
// Config.CompareHeaders if it is set, or else Config.Order. If CompareHeaders lacks a header because a
// fragment is empty, the longer chain is better.
func (c *Chain[S]) BetterChain(a, b chain.Fragment) bool { return c.db.BetterChain(a, b) }

// Selected returns the headers and the state of [Chain.Selection]. It fits mempool.Config.Selection.
func (c *Chain[S]) Selected(tx *stm.Tx) (chain.Fragment, S) {
	s := c.Selection(tx)
	return s.Fragment, s.State
}

func (c *database[S]) K() int { return c.cfg.K }

func (c *database[S]) VolatileMax() int { return c.cfg.VolatileMax }

func (c *database[S]) QueueLimits() (blocks, bytes int) {
	return c.cfg.QueueMax, c.cfg.VolatileBytesMax / queueShare
}

func (c *database[S]) CheckHeader(h *chain.Header) error {
	if c.cfg.CheckHeader == nil {
		return nil
	}
	return c.cfg.CheckHeader(h)
}

func (c *database[S]) BetterChain(a, b chain.Fragment) bool {
	switch {
	case c.cfg.CompareHeaders == nil:
		return c.Better(a.Tip(), b.Tip())
	case a.Len() == 0 || b.Len() == 0:
		return a.Tip().BlockNo > b.Tip().BlockNo
	}
	return c.cfg.CompareHeaders(a.At(a.Len()-1), b.At(b.Len()-1)) > 0
}
