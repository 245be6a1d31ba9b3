package stm

import "runtime"

// pause waits for a committer to release a lock. spin counts the reads of the lock word so far.
func pause(spin int) {
	if spin > eagerSpins {
		backOff(spin)
	}
}

const (
	eagerSpins = 40  // reads of a lock word without a delay
	delaySpins = 16  // further reads, each after a delay, before the first yield
	delayLoops = 500 // a few hundred nanoseconds
)

// backOff leaves the lock word to the committer for a moment. A commit with cache misses outlasts
// eagerSpins, and a yield would put the caller behind every runnable goroutine, of which there may
// be thousands. So it yields only once the committer has probably lost its processor.
//
//go:noinline
func backOff(spin int) {
	if spin > eagerSpins+delaySpins {
		runtime.Gosched()
		return
	}
	for range delayLoops {
	}
}
