package account

import (
	"math"
	"slices"
)

// fairLevel is the greatest load that is served in full: cut off there, all loads come to 1. It is infinite if they come to less anyway. It sorts loads.
func fairLevel(loads []float64) float64 {
	slices.Sort(loads)
	left := 1.0
	for i, l := range loads {
		if share := left / float64(len(loads)-i); l > share {
			return share
		}
		left -= l
	}
	return math.Inf(1)
}
