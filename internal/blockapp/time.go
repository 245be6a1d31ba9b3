package blockapp

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/stale"
	"github.com/synodkit/synod/stm"
)

// ClockTolerance is how far the validators' corrected clocks may differ without delaying a vote.
const ClockTolerance = 500 * time.Millisecond

// followerTolerance takes its place on a node that neither votes nor selects undecided blocks.
const followerTolerance = time.Hour

// checkAhead returns a *host.Later for a block from the future. It comes before the block's execution,
// whose cost may grow with the time since the parent.
func (a *App) checkAhead(ctx context.Context, h *chain.Header) error {
	ahead, err := stm.Query(ctx, func(tx *stm.Tx) time.Duration {
		ahead := a.clock.genesis.SlotStart(h.Slot()).Sub(a.clock.Now(tx))
		if ahead > ClockTolerance && ahead <= followerTolerance && !a.config.Forks && !a.Replica.Status(tx).Voting {
			return 0
		}
		return ahead
	})
	if err != nil || ahead <= ClockTolerance {
		return err
	}
	a.chain.Warn(ctx, fmt.Errorf("consensus: block %v is %v ahead: its maker's clock is fast, or ours is slow", h, ahead))
	return &host.Later{Wait: min(ahead-ClockTolerance, a.config.Timeout)}
}

// checkStale returns a *host.Later for a proposal that was older than ageMax when its height began.
func (a *App) checkStale(ctx context.Context, proposal chain.Tip, ageMax time.Duration) error {
	age, err := stm.Query(ctx, func(tx *stm.Tx) time.Duration {
		age := a.clock.Now(tx).Sub(a.clock.genesis.SlotStart(proposal.Point.Slot + 1))
		if age <= ageMax {
			return age
		}
		return stale.Age(a.Replica.Status(tx), env.Time(tx), age)
	})
	if err != nil || age <= ageMax || a.config.Forks {
		return err
	}
	return a.stale.Hold(ctx, uint64(proposal.BlockNo), proposal.Point.Hash, age)
}
