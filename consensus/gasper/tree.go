package gasper

import (
	"bytes"
	"cmp"
	"slices"
	"sort"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/rule"
)

type status uint8

const (
	validating status = iota // the application's verdict is awaited
	imported
	invalid
	deferred // the payload is not asked for yet; see requestValidation
)

// entry is a block whose parent has been imported, with the state after it. It is immutable.
type entry struct {
	block
	Root    root
	State   beaconState
	Status  status
	Request uint64 // the token of its host.Validate, while it is validating

	extent                 // up to its last checked body
	Adopted   []chain.Hash // the bodies of an adoption that follow the anchor
	Unchecked uint64       // how many of its bodies await a verdict
	OwnBytes  uint64       // what the others add to the extent
	NotBefore uint64       // the slot until which it stays deferred; see dropsBlocks

	Payer   rule.Peer // its proposer, unless it is charged to another member
	Charged bool      // it counts against the payer's allowance
}

// tree is store.blocks and store.block_states, sorted by height, slot and root. The first entry is
// the anchor: the last applied block. A tree is immutable.
type tree []*entry

// at returns the entries of a height.
func (t tree) at(height uint64) tree {
	return t.equal(func(e *entry) int { return cmp.Compare(e.Height, height) })
}

// equal returns the entries for which compare is 0. It must follow the order of the tree.
func (t tree) equal(compare func(*entry) int) tree {
	from := sort.Search(len(t), func(i int) bool { return compare(t[i]) >= 0 })
	to := sort.Search(len(t), func(i int) bool { return compare(t[i]) > 0 })
	return t[from:to]
}

// find returns an imported block, or nil.
func (t tree) find(r root) *entry {
	for i := len(t) - 1; i >= 0; i-- {
		if t[i].Root == r && t[i].Status == imported {
			return t[i]
		}
	}
	return nil
}

// parent returns the imported block that b extends, or nil. For an adoption that is the anchor, until a
// signed block is applied.
func (t tree) parent(b block) *entry {
	switch f := b.form(); {
	case f == formEmpty && b.Slot > t[0].Slot:
		return t.at(b.Height).find(b.Parent)
	case f == formAdoption && t[0].Slot == 0 && b.Slot > 0 && b.Height >= t[0].Height:
		return t[0]
	case f == formOriginal || f == formPayload:
		return t.at(b.Height - 1).find(b.Parent)
	}
	return nil
}

// highest returns the latest imported block of the greatest height.
func (t tree) highest() *entry {
	i := len(t) - 1
	for t[i].Status != imported {
		i--
	}
	return t[i]
}

func (t tree) has(b block) bool {
	rivals := t.at(b.Height).equal(func(e *entry) int { return cmp.Compare(e.Slot, b.Slot) })
	return slices.ContainsFunc(rivals, func(e *entry) bool { return e.block == b })
}

// with adds or replaces an entry.
func (t tree) with(e entry) tree {
	i, known := slices.BinarySearchFunc(t, &e, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(a.Height, b.Height), cmp.Compare(a.Slot, b.Slot), bytes.Compare(a.Root[:], b.Root[:]))
	})
	rest := t[i:]
	if known {
		rest = rest[1:]
	}
	return slices.Concat(t[:i], tree{&e}, rest)
}

// branch returns the blocks after the anchor up to one with this root, oldest first.
func (t tree) branch(r root) (path tree) {
	for e := t.find(r); e != nil && e.Root != t[0].Root; e = t.parent(e.block) {
		path = append(path, e)
	}
	slices.Reverse(path)
	return path
}

// from returns a new anchor with its descendants.
func (t tree) from(anchor *entry) tree {
	kept := tree{anchor}
	for _, e := range t {
		if kept.parent(e.block) != nil {
			kept = append(kept, e)
		}
	}
	return kept
}
