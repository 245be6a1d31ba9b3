package inbox

import (
	"errors"
	"slices"

	"github.com/synodkit/synod/consensus/host/internal/gate"
)

// Backlog is the input that the host has taken and not yet judged.
type Backlog struct {
	Facts, Decisions *Early
	ready            []Input
}

// Add makes each peer's input ready, in the order of its arrival.
func (b *Backlog) Add(arrivals Arrivals) {
	for _, q := range arrivals {
		from := len(b.ready)
		b.ready = slices.Grow(b.ready, q.count)
		for at := q.newest; at != nil; at = at.older {
			b.ready = append(b.ready, at.Input)
		}
		slices.Reverse(b.ready[from:])
	}
}

// Ready reports whether Take would return anything.
func (b *Backlog) Ready() bool { return len(b.ready) > 0 }

// Take removes the input that is ready.
func (b *Backlog) Take() (ready []Input) {
	ready, b.ready = b.ready, nil
	return ready
}

// ReleaseFacts makes the early facts ready that are due, ahead of other input.
func (b *Backlog) ReleaseFacts(due func(gate.Position) bool) {
	b.ready = append(b.Facts.release(due), b.ready...)
}

// ReleaseDecisions does the same for the early decisions up to a height.
func (b *Backlog) ReleaseDecisions(height uint64) {
	b.ready = append(b.Decisions.release(func(at gate.Position) bool { return at.Height <= height }), b.ready...)
}

// EarlyBytes returns what all peers are charged for.
func (b *Backlog) EarlyBytes() int { return b.Facts.bytes + b.Decisions.bytes }

// DropOverflowed empties the early buffers that have overflowed, so that input that never becomes due
// cannot keep newer input out for ever.
func (b *Backlog) DropOverflowed() {
	for _, e := range []*Early{b.Facts, b.Decisions} {
		if e.overflowed {
			*e = *NewEarly(e.peerBytesMax, e.peersMax)
		}
	}
}

// Check returns an error if an invariant is broken.
func (b *Backlog) Check() error { return errors.Join(b.Facts.check(), b.Decisions.check()) }
