package pacing

import (
	"cmp"
	"time"

	"github.com/synodkit/synod/consensus"
)

// Interval is the timeout of a round, for a timer that repeats. The first round's timeout may be
// zero, and a rule that armed its own timer with that would fire forever, so the second stands in.
func Interval(p consensus.Pacemaker, round uint64) time.Duration {
	return cmp.Or(p.Timeout(round), p.Timeout(1))
}
