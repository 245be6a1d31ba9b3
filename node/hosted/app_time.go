package hosted

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/internal/stale"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// followerTolerance takes the place of blockapp.ClockTolerance on a node that neither votes nor selects undecided blocks.
const followerTolerance = time.Hour

// work is host.Config.Work. It reports whether the next block is due.
func (a *app) work(tx *stm.Tx) bool { return a.due(tx, a.NextBlockAt(tx)) }

// NextBlockAt returns when the next block may be made. The interval runs from the newest block that the
// protocol may build on, even if that is undecided.
func (a *app) NextBlockAt(tx *stm.Tx) time.Time {
	return a.Earliest(max(a.tip(tx).Point.Slot, a.head.Get(tx)))
}

// UseUpSlot puts NextBlockAt off as a block of the present slot would.
func (a *app) UseUpSlot(tx *stm.Tx) { a.head.Set(tx, a.Genesis.SlotAt(a.Now(tx))) }

// checkAhead returns a *host.Later for a block from the future. It comes before the block's execution,
// whose cost may grow with the time since the parent.
func (a *app) checkAhead(ctx context.Context, h *chain.Header) error {
	ahead, err := stm.Query(ctx, func(tx *stm.Tx) time.Duration {
		ahead := a.Genesis.SlotStart(h.Slot()).Sub(a.Now(tx))
		if ahead > blockapp.ClockTolerance && ahead <= followerTolerance && !a.forks && !a.replica.Status(tx).Voting {
			return 0
		}
		return ahead
	})
	if err != nil || ahead <= blockapp.ClockTolerance {
		return err
	}
	a.warn(ctx, fmt.Errorf("consensus: block %v is %v ahead: its maker's clock is fast, or ours is slow", h, ahead))
	return &host.Later{Wait: min(ahead-blockapp.ClockTolerance, a.Timeout)}
}

// checkStale returns a *host.Later for a proposal that was older than ageMax when its height began.
func (a *app) checkStale(ctx context.Context, proposal chain.Tip, ageMax time.Duration) error {
	age, err := stm.Query(ctx, func(tx *stm.Tx) time.Duration {
		age := a.Now(tx).Sub(a.Genesis.SlotStart(proposal.Point.Slot + 1))
		if age <= ageMax {
			return age
		}
		return stale.Age(a.replica.Status(tx), env.Time(tx), age)
	})
	if err != nil || age <= ageMax || a.forks {
		return err
	}
	return a.stale.Hold(ctx, uint64(proposal.BlockNo), proposal.Point.Hash, age)
}

// warn tells the operator that a proposal's time disagrees with the clock.
func (a *app) warn(ctx context.Context, err error) {
	if a.core != nil {
		a.core.Clock.Emit(ctx, err)
		return
	}
	a.chain.Warn(ctx, node.PeerEvent{Kind: node.Disagreed, Err: err})
}
