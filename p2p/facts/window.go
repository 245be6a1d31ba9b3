package facts

import "time"

const (
	firstWindow     = 4 // facts, since nothing is known yet of the client's speed
	windowGrowthMax = 8 // times the facts of a window, since the first few may only fill a queue
)

// usage is how a client has got through one window.
type usage struct {
	facts int
	began time.Time     // when its first facts were read
	busy  time.Duration // spent on its facts, and not on waiting for the peer
}

func (u *usage) add(facts int, began, ended time.Time) {
	if u.facts == 0 {
		u.began = began
	}
	u.facts += facts
	u.busy += ended.Sub(began)
}

// resize returns the size of the next window, which should take the client at most the target.
//
// Only the client's own slowness shrinks a window, so that a pause does not cost the next burst further round
// trips. Only a rate that it has really kept up lets a window grow, since a queue takes rare facts at once
// however slowly it is drained.
func (u usage) resize(size int, target time.Duration, now time.Time) int {
	if u.facts == 0 {
		return size
	}
	within := func(took time.Duration) int {
		return int(min(FactsMax, float64(u.facts)*float64(target)/float64(max(took, 1))))
	}
	grown := max(size, min(within(now.Sub(u.began)), windowGrowthMax*u.facts))
	return max(1, min(grown, within(u.busy)))
}
