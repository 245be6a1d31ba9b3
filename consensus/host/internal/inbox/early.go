package inbox

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/consensus/host/internal/gate"
)

// Early holds input that has come before its time, within a budget for each peer and one for all.
type Early struct {
	peerBytesMax, peersMax int

	waiting    map[gate.Position][]Item
	peerBytes  map[string]int
	facts      map[[2]string]bool // by peer and bytes
	bytes      int
	overflowed bool
}

// Item is early input.
type Item struct {
	Input
	Fact     *gate.Fact // nil for a decision
	Verified bool       // the fact's signature
}

// earlyBytesMin is charged for smaller input, whose bookkeeping would dominate.
const earlyBytesMin = 120

// All peers share earlySharedBudgets times the budget of one. As much again is reserved for them in
// equal parts, so that a flood from many identities leaves room for the votes of a correct peer.
const earlySharedBudgets = 16

// NewEarly returns an empty buffer.
func NewEarly(peerBytesMax, peersMax int) *Early {
	return &Early{
		peerBytesMax: peerBytesMax, peersMax: peersMax,
		waiting: map[gate.Position][]Item{}, peerBytes: map[string]int{}, facts: map[[2]string]bool{},
	}
}

// Hold reports whether the item was new and there was room.
func (e *Early) Hold(at gate.Position, item Item) bool {
	size, used := max(item.size(), earlyBytesMin), e.peerBytes[item.Peer]
	shared := (e.bytes+size)/earlySharedBudgets < e.peerBytesMax
	reserved := (used+size)/earlySharedBudgets < e.peerBytesMax/e.peersMax
	overPeerBudget := size > e.peerBytesMax-used
	tooManyPeers := used == 0 && len(e.peerBytes) >= e.peersMax
	if overPeerBudget || (!shared && !reserved) || tooManyPeers {
		e.overflowed = true
		return false
	}
	if item.Fact != nil {
		key := [2]string{item.Peer, string(item.Raw)}
		if e.facts[key] {
			return false
		}
		e.facts[key] = true
	}
	e.waiting[at] = append(e.waiting[at], item)
	e.peerBytes[item.Peer] += size
	e.bytes += size
	return true
}

// Remove returns what waits for one position.
func (e *Early) Remove(at gate.Position) []Item {
	items := e.waiting[at]
	delete(e.waiting, at)
	for _, item := range items {
		size := max(item.size(), earlyBytesMin)
		e.bytes -= size
		if e.peerBytes[item.Peer] -= size; e.peerBytes[item.Peer] == 0 {
			delete(e.peerBytes, item.Peer)
		}
		if item.Fact != nil {
			delete(e.facts, [2]string{item.Peer, string(item.Raw)})
		}
	}
	return items
}

// release removes the input of the positions that are due, earliest first.
func (e *Early) release(due func(gate.Position) bool) (ins []Input) {
	var positions []gate.Position
	for at := range e.waiting {
		if due(at) {
			positions = append(positions, at)
		}
	}
	slices.SortFunc(positions, func(a, b gate.Position) int { return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), a.Compare(b.View)) })
	for _, at := range positions {
		for _, item := range e.Remove(at) {
			ins = append(ins, item.Input)
		}
	}
	return ins
}

// At returns what waits for one position, and keeps it.
func (e *Early) At(at gate.Position) []Item { return e.waiting[at] }

// Overflowed reports whether input has been dropped for lack of room.
func (e *Early) Overflowed() bool { return e.overflowed }

func (e *Early) check() error {
	held, total := map[string]int{}, 0
	for _, items := range e.waiting {
		for _, item := range items {
			size := max(item.size(), earlyBytesMin)
			total += size
			if held[item.Peer] += size; held[item.Peer] > e.peerBytesMax || len(held) > e.peersMax {
				return fmt.Errorf("inbox: one of %d peers has %d early bytes, limits are %d and %d", len(held), held[item.Peer], e.peersMax, e.peerBytesMax)
			}
		}
	}
	if total != e.bytes || !maps.Equal(held, e.peerBytes) {
		return fmt.Errorf("inbox: peers have %d early bytes (%v), and are charged for %d (%v)", total, held, e.bytes, e.peerBytes)
	}
	return nil
}
