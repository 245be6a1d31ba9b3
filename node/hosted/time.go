package hosted

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// clockTolerance is how far the validators' corrected clocks may differ without delaying a vote.
const clockTolerance = 500 * time.Millisecond

// clockOffset returns what to add to this node's clock to get the validators' median time.
func (a *adapter) clockOffset(tx *stm.Tx) time.Duration {
	if a.logClock != nil {
		return a.logClock.offset(tx, a.tree(tx).PeerClocks(tx), a.Genesis.SlotStart(a.tip(tx).Point.Slot))
	}
	return a.tree(tx).ClockOffset(tx)
}

// clock is host.Config.Clock.
func (a *adapter) clock(tx *stm.Tx) (offset time.Duration, trusted bool) {
	offset = a.clockOffset(tx)
	return offset, a.Key.IsZero() || a.tree(tx).TimeTrusted(tx, offset)
}

// checkOwnTime refuses a payload of this node whose time is in doubt, or has been corrected since it was
// made. The host then has another one made.
func (a *adapter) checkOwnTime(ctx context.Context, slot chain.Slot) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if _, trusted := a.clock(tx); !trusted || slot > a.Genesis.SlotAt(a.now(tx).Add(clockTolerance)) {
			return fmt.Errorf("hosted: the validators' clocks do not confirm that slot %d has begun", slot)
		}
		return nil
	})
}

// now returns the validators' median time.
func (a *adapter) now(tx *stm.Tx) time.Time { return env.Time(tx).Add(a.clockOffset(tx)) }

// reached is env.Reached by the validators' median time.
func (a *adapter) reached(tx *stm.Tx, at time.Time) bool {
	return env.Reached(tx, at.Add(-a.clockOffset(tx)))
}

// due reports whether a block should be made, if none may be before from.
func (a *adapter) due(tx *stm.Tx, from time.Time) bool {
	return a.reached(tx, from) && (a.Idle <= 0 || a.tree(tx).Waiting(tx) || a.reached(tx, from.Add(a.Idle)))
}

// earliest returns when the block after that of a slot may be made.
func (a *adapter) earliest(after chain.Slot) time.Time {
	return a.Genesis.SlotStart(after).Add(a.Interval)
}

// slotAfter returns the slot for a block that is made now.
func (a *adapter) slotAfter(tx *stm.Tx, parent chain.Slot) chain.Slot {
	return max(a.Genesis.SlotAt(a.now(tx)), parent+1)
}

// checkTime returns a *host.Later for a block that is ahead or stale. Neither is refused for good:
// a quorum may be locked on it, and then it has to be accepted at any age.
func (a *app) checkTime(ctx context.Context, h *chain.Header) error {
	type deviation struct{ ahead, stale time.Duration }
	d, err := stm.Query(ctx, func(tx *stm.Tx) deviation {
		now := a.now(tx)
		d := deviation{a.Genesis.SlotStart(h.Slot()).Sub(now), now.Sub(a.Genesis.SlotStart(h.Slot() + 1))}
		if d.ahead <= clockTolerance && d.stale <= a.Timeout+clockTolerance {
			return d
		}
		switch s := a.replica.Status(tx); {
		case !s.Voting:
			return deviation{}
		case !s.Idle && d.stale > 0: // the time that the height has taken does not count
			d.stale -= env.Time(tx).Sub(s.Since)
		}
		return d
	})
	switch {
	case err != nil:
		return err
	case d.ahead > clockTolerance:
		a.warnTime(ctx, fmt.Errorf("hosted: block %v is %v ahead: its maker's clock is fast, or ours is slow", h, d.ahead))
		return &host.Later{Wait: min(d.ahead-clockTolerance, a.Timeout)}
	case d.stale <= a.Timeout+clockTolerance, a.forks:
		return nil
	}
	now := env.Now(ctx)
	until, held := a.held[h.Tip()]
	if !held {
		until = now.Add(2 * a.Timeout)
		a.held[h.Tip()] = until
	}
	if now.Before(until) {
		return &host.Later{Wait: until.Sub(now)}
	}
	return nil
}

func (a *app) warnTime(ctx context.Context, err error) {
	a.chain.Warn(ctx, node.PeerEvent{Kind: node.Disagreed, Err: err})
}
