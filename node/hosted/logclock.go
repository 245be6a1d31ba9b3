package hosted

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/stm"
)

// logClock corrects the clock of a log's leader. No follower checks a block's time, and a bare
// majority decides, so the correction has to work with as few as two clocks.
type logClock struct {
	applied *stm.Var[appliedBlock]  // the last one
	last    *stm.Var[time.Duration] // the offset of the last proposal
}

// appliedBlock is a block's time, and when it was applied by this node's clock.
type appliedBlock struct{ made, at time.Time }

func newLogClock() *logClock {
	return &logClock{stm.NewVar(appliedBlock{}), stm.NewVar(time.Duration(0))}
}

func (c *logClock) noteBlock(ctx context.Context, made time.Time) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { c.applied.Set(tx, appliedBlock{made, env.Time(tx)}); return nil })
}

// offset returns the median of our clock and those of the peers. Of two middle clocks that disagree,
// it takes the one nearer to the tip's time plus the time since. That estimate is never late, so in
// doubt the earlier clock wins, whose error does not outlast it.
func (c *logClock) offset(tx *stm.Tx, peers []time.Duration, tip time.Time) time.Duration {
	if len(peers) == 0 { // what a leader proposes while it is cut off may commit later
		return c.last.Get(tx)
	}
	clocks := append(slices.Clip(peers), 0)
	slices.Sort(clocks)
	low, high := clocks[(len(clocks)-1)/2], clocks[len(clocks)/2]
	var expected time.Duration
	if high-low > blockapp.ClockTolerance {
		now := env.Time(tx)
		if b := c.applied.Get(tx); b.made.Equal(tip) {
			tip = tip.Add(now.Sub(b.at))
		}
		expected = tip.Sub(now.Round(0))
	}
	if expected > low/2+high/2 {
		return high
	}
	return low
}
