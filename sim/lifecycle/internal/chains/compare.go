package chains

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

// The oracles of this file compare a run with its control, which is the same script with peers that behave.
// The recovery bound of other runs is so long that it would hide most of what a peer can cost.
const (
	oracleRate     = "peers cost no blocks"
	oracleReady    = "peers make nobody unready"
	oracleDelay    = "peers delay no transaction"
	oracleComeback = "peers delay no return"
)

const (
	comebackSlack = 10 * time.Second
	sourceTurns   = 150 * time.Second // that a faulty validator may cost as the source of a snapshot
)

// figures is what one step of the script has measured.
type figures struct {
	blocks    int
	unready   int                      // slots in which a node that had not been restarted was not ready
	inclusion time.Duration            // the longest
	comebacks map[string]time.Duration // by occasion
}

// String lists the figures for the history of a run.
func (f figures) String() string {
	if len(f.comebacks) > 0 {
		return fmt.Sprintf("%d unready slots, and returns within %v", f.unready, f.comebacks)
	}
	return fmt.Sprintf("%d unready slots, %d blocks, and inclusion within %v", f.unready, f.blocks, f.inclusion)
}

// comparison is shared by a run and its control.
type comparison struct{ control []figures }

// worst returns the longest of the control's times. The two runs schedule their tasks differently, so any
// step may meet the bad luck of any other.
func (c *comparison) worst(of func(figures) time.Duration) (longest time.Duration) {
	for _, f := range c.control {
		longest = max(longest, of(f))
	}
	return longest
}

// comebackLimit returns how long nodes may take to catch up on an occasion.
func (w *network) comebackLimit(occasion string) time.Duration {
	if w.isControl {
		return w.patience()
	}
	limit := w.comparison.worst(func(f figures) time.Duration { return f.comebacks[occasion] }) + comebackSlack
	if w.faultySource {
		limit += sourceTurns
	}
	return limit
}

// compare records the figures of a step in the control, and otherwise judges them.
func (w *network) compare(ctx context.Context, step int, got figures) error {
	w.Logf(ctx, "measured %v", got)
	c := w.comparison
	if w.isControl {
		c.control = append(c.control, got)
		return nil
	}
	want := c.control[min(step, len(c.control)-1)]
	unready := slices.MaxFunc(c.control, func(a, b figures) int { return a.unready - b.unready }).unready
	inclusion := c.worst(func(f figures) time.Duration { return f.inclusion })
	switch {
	case got.unready > unready:
		return trial.Violated(oracleReady, "a node was not ready in %d slots, and in at most %d with peers that behave", got.unready, unready)
	case w.faultySource: // a validator may waste its turns
	case got.blocks < want.blocks*9/10:
		return trial.Violated(oracleRate, "the chain has grown by %d blocks, and by %d with peers that behave", got.blocks, want.blocks)
	case got.inclusion > inclusion+w.timeouts(2):
		return trial.Violated(oracleDelay, "a transaction has taken %v, and at most %v with peers that behave", got.inclusion, inclusion)
	}
	return nil
}
