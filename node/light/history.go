package light

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
)

// predates reports whether a block is older than a known one, and yet too high to be its ancestor.
func predates(b, known chain.Tip) bool {
	return b.BlockNo >= known.BlockNo && b.Point.Slot < known.Point.Slot
}

func abandoned(b, known chain.Tip) error {
	return fmt.Errorf("%w: block %v contradicts the trusted block %v", ErrAbandoned, b, known)
}

// checkHistory refuses a validly signed block that cannot be on one chain with the trusted ones.
func (t Trust) checkHistory(c Certificate) error {
	b := c.Block.Header.Tip()
	if predates(b, t.Pin) || b.BlockNo == t.Pin.BlockNo && b != t.Pin {
		return abandoned(b, t.Pin)
	}
	// All transitions before the newest block are known.
	strayTransition := len(c.Next) > 0 && b.BlockNo > t.After && b.Point.Slot < t.Newest.Point.Slot
	if predates(b, t.Newest) || strayTransition {
		return abandoned(b, t.Newest)
	}
	return nil
}

// checkSource precedes the verification of a block by its signatures, which a lost block has too. Without a
// pin it goes by the source's word, so that an old block stays cheap and a source may lag.
func (c *Client) checkSource(ctx context.Context, height chain.BlockNo) error {
	if pin := c.Trust().Pin; height < pin.BlockNo {
		return fmt.Errorf("%w: the source ends at block %d, before the pinned block %v", ErrNotFound, height, pin)
	}
	if height >= c.resumed.BlockNo {
		return nil
	}
	theirs, err := c.cfg.Source.Certificate(ctx, c.resumed.BlockNo)
	if h := theirs.Block.Header; err == nil && h != nil && predates(h.Tip(), c.resumed) {
		return abandoned(h.Tip(), c.resumed)
	}
	return nil
}
