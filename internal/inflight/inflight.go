package inflight

import (
	"math/bits"

	"github.com/synodkit/synod/chain"
)

const (
	flightSteps = 6 // after which a batch counts as dropped
	trackedMax  = 1 << 17
)

// Candidate is a pending transaction.
type Candidate struct {
	ID    chain.Hash
	Bytes int
	Group string // its transactions may depend on the earlier ones
	Rank  uint   // of this member for the group: 0 if it is the owner, 1 if it is the first substitute

	Private bool // other members may not have it, so a [Planner] makes this member its owner

	grace uint64 // further steps that substitutes leave to the owner
}

// Tracker knows which transactions are in flight. It counts time in steps, which are rounds for Pick
// and blocks for a [Planner]. The zero value is ready to use.
type Tracker struct {
	step, scans uint64
	known       map[chain.Hash]entry
}

type entry struct {
	scan    uint64 // the last in which it was a candidate, or 0
	since   uint64 // the step from which substitutes count
	lands   uint64 // the first step after its flight
	own     int    // its size, if that flight is in a batch of this member
	trusted bool   // another member's batch has been waited for
}

// Pick begins a round, and returns the indexes of the candidates for a batch of at most room bytes.
func (t *Tracker) Pick(pending []Candidate, room int) (picked []int) {
	t.advance()
	picked, _ = t.take(pending, room, Limits{Batch: room, Count: len(pending)})
	return picked
}

// advance begins a step, and returns the bytes that this member has in flight.
func (t *Tracker) advance() (outstanding int) {
	t.step++
	known := make(map[chain.Hash]entry, len(t.known))
	for id, e := range t.known {
		if e.lands > t.step {
			known[id], outstanding = e, outstanding+e.own
		} else if e.scan != 0 && e.scan == t.scans {
			known[id] = e
		}
	}
	t.known = known
	return outstanding
}

// take picks candidates until they have the wanted size. The last may exceed that, but not the limits.
func (t *Tracker) take(pending []Candidate, wanted int, l Limits) (picked []int, size int) {
	t.scans++
	taking := map[string]bool{}
	for i, c := range pending {
		e := t.known[c.ID]
		if e.scan == 0 {
			e.since = t.step + c.grace
		}
		e.scan = t.scans
		take, chosen := taking[c.Group]
		// The rest of a group follows its first transaction that is not in a batch of this member. It
		// waits for another member's batch, which it might overtake.
		if flying := e.lands > t.step; !chosen && (!flying || e.own == 0) {
			take = !flying && (c.Rank == 0 || t.step > e.since+uint64(bits.Len(c.Rank)))
			taking[c.Group] = take
		}
		if take && (size >= wanted || size+c.Bytes > l.Batch || len(picked) == l.Count) {
			taking[c.Group] = false
		} else if take {
			picked, size = append(picked, i), size+c.Bytes
			e.lands, e.own = t.step+flightSteps+1, c.Bytes
		}
		t.set(c.ID, e)
	}
	return picked, size
}

func (t *Tracker) set(id chain.Hash, e entry) {
	if t.known == nil {
		t.known = map[chain.Hash]entry{}
	}
	t.known[id] = e
}

// Seen notes a transaction in another member's batch.
func (t *Tracker) Seen(id chain.Hash) {
	if e, ok := t.known[id]; !e.trusted && e.own == 0 && (ok || len(t.known) < trackedMax) {
		e.lands, e.trusted = t.step+flightSteps+1, true
		t.set(id, e)
	}
}

// Ordered notes a transaction in a decided batch. If it stays pending, it is proposed again.
func (t *Tracker) Ordered(id chain.Hash) {
	if e, ok := t.known[id]; ok {
		e.lands, e.own = 0, 0
		t.known[id] = e
	}
}
