package timeslice

import (
	"math/bits"
	"time"
)

const doublingsMax = 16

// Doubling returns the length of a turn after so many have run out. It suits sources of which most
// are correct.
func Doubling(first time.Duration, overruns int) time.Duration {
	return first << min(overruns, doublingsMax)
}

// Mixed is like Doubling for sources of which any number may lie. The lengths are first times 1, 2,
// 1, 4, 1, 2, 1, 8 and so on, so n liars cost about n log n short turns instead of 2^n.
func Mixed(first time.Duration, overruns int) time.Duration {
	return Doubling(first, bits.TrailingZeros(uint(overruns+1)))
}
