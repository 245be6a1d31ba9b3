package roundwalk

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/synodkit/synod/consensus/internal/steer"
)

// clock gives deadlines to the timers of a model. Times are in seconds, and steps take none.
type clock struct {
	now, tick float64
	timers    []timer
}

type timer struct {
	steer.Timer
	deadline float64
}

// jitter is the share by which a timer may be late. It breaks ties between processes.
const jitter = 0.05

// update takes the timers that run after a step.
func (c *clock) update(running []steer.Timer, random *rand.Rand) {
	timers := make([]timer, len(running))
	for i, t := range running {
		if at := slices.IndexFunc(c.timers, func(old timer) bool { return old.Timer == t }); at >= 0 {
			timers[i] = c.timers[at]
		} else {
			timers[i] = timer{t, c.now + t.Duration.Seconds()*(1+jitter*random.Float64())}
		}
	}
	c.timers = timers
}

func (c *clock) earliest() (timer, bool) {
	if len(c.timers) == 0 {
		return timer{}, false
	}
	return slices.MinFunc(c.timers, func(a, b timer) int { return cmp.Compare(a.deadline, b.deadline) }), true
}
