package bodies

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/chain"
)

// Layout says how undecided bodies relate to each other.
type Layout uint8

// The layouts.
const (
	Sequence  Layout = iota // a body is built and validated only on a decided parent
	Tree                    // its ancestors may be undecided
	Unordered               // it has neither height nor parent
)

// pendingMax bounds the undecided ancestors of a body.
const pendingMax = 4096

// Outlook says whether the application can work at a position.
type Outlook uint8

// The outlooks.
const (
	Ready    Outlook = iota
	Waits            // for a body or a decision
	RuledOut         // it does not extend the last decision
)

// Locate returns the undecided ancestors of a position, given as in host.Build, oldest first.
// It calls Need for each.
func (s *Set) Locate(height uint64, parent chain.Hash) (pending []*Body, _ Outlook) {
	next := s.base.Height + 1
	if s.config.Layout == Unordered {
		return nil, Ready
	}
	if parent == (chain.Hash{}) {
		if height = cmp.Or(height, s.base.Start); height > next {
			return nil, Waits
		}
		parent = s.base.Body
	}
	for parent != s.base.Body { // height is that of parent's child, or 0 if it is not known
		if height != 0 && height <= next {
			return nil, RuledOut
		}
		if height > next+pendingMax {
			return nil, Waits
		}
		b := s.Need(parent)
		if b == nil {
			return nil, Waits
		}
		if b.Malformed != nil || b.Height < next || height != 0 && b.Height != height-1 {
			return nil, RuledOut
		}
		pending, height, parent = append(pending, b), b.Height, b.Parent
	}
	switch {
	case height != 0 && height != next:
		return nil, RuledOut
	case len(pending) > 0 && s.config.Layout == Sequence:
		return nil, Waits
	}
	slices.Reverse(pending)
	return pending, Ready
}

// PositionAfter returns the height and the parent of a body on top of pending.
func (s *Set) PositionAfter(pending []*Body) (uint64, chain.Hash) {
	switch n := len(pending); {
	case s.config.Layout == Unordered:
		return 0, chain.Hash{}
	case n > 0:
		return pending[n-1].Height + 1, pending[n-1].Hash
	}
	return s.base.Height + 1, s.base.Body
}
