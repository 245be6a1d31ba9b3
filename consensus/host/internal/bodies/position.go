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
// It calls Need for each. It returns none unless the outlook is Ready.
func (s *Set) Locate(height uint64, parent chain.Hash) (pending []*Body, _ Outlook) {
	if s.config.Layout == Unordered {
		return nil, Ready
	}
	next := s.base.Height + 1
	if parent == (chain.Hash{}) { // it stands for the body that is decided at height-1
		height = cmp.Or(height, s.base.Start)
		if height > next {
			return nil, Waits // for that decision
		}
		parent = s.base.Body
	}
	// Walk back to the last decision. height is that of parent's child, or 0 if it is not known.
	for parent != s.base.Body {
		if height != 0 && height <= next {
			return nil, RuledOut // the parent is at a decided height, and is not the last decision
		}
		if height > next+pendingMax {
			// The ancestors would all be held in memory (TestNoAncestorIsFetchedForAPositionTooFarAhead).
			return nil, Waits
		}
		b := s.Need(parent)
		if b == nil {
			return nil, Waits // its own parent is not known until it has been fetched
		}
		// A body states its own height, which must be undecided and one below that of its child.
		fitsChild := height == 0 || b.Height == height-1
		if b.Malformed != nil || b.Height < next || !fitsChild {
			return nil, RuledOut
		}
		pending = append(pending, b)
		height, parent = b.Height, b.Parent
	}
	switch {
	case height != 0 && height != next: // the child of the last decision claims another height
		return nil, RuledOut
	case len(pending) > 0 && s.config.Layout == Sequence: // the application needs a decided parent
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
