package blockapp

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Clock gives the validators' time, and the slots in which blocks may be made.
type Clock struct {
	genesis  chain.Genesis
	interval time.Duration
	offset   func(*stm.Tx) time.Duration
	trusted  func(*stm.Tx) bool
}

// NewClock takes the least time between two blocks. offset returns what to add to the local clock, and
// trusted reports whether the result is beyond doubt.
func NewClock(g chain.Genesis, interval time.Duration, offset func(*stm.Tx) time.Duration, trusted func(*stm.Tx) bool) *Clock {
	return &Clock{g, interval, offset, trusted}
}

// Now returns the validators' time.
func (c *Clock) Now(tx *stm.Tx) time.Time { return env.Time(tx).Add(c.offset(tx)) }

// Reached is env.Reached by the validators' time.
func (c *Clock) Reached(tx *stm.Tx, at time.Time) bool { return env.Reached(tx, at.Add(-c.offset(tx))) }

// Earliest returns when the block after that of a slot may be made.
func (c *Clock) Earliest(after chain.Slot) time.Time {
	return c.genesis.SlotStart(after).Add(c.interval)
}

// SlotAfter returns the slot for a block that is made now.
func (c *Clock) SlotAfter(tx *stm.Tx, parent chain.Slot) chain.Slot {
	return max(c.genesis.SlotAt(c.Now(tx)), parent+1)
}

// CheckOwnTime refuses a payload of this node whose time is in doubt, or has been corrected since it was
// made. The host then has another one made.
func (c *Clock) CheckOwnTime(ctx context.Context, slot chain.Slot) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if !c.trusted(tx) || slot > c.genesis.SlotAt(c.Now(tx).Add(ClockTolerance)) {
			return fmt.Errorf("consensus: the validators' clocks do not confirm that slot %d has begun", slot)
		}
		return nil
	})
}
