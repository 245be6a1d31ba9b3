package chainrules

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/rule"
)

// Header is a block header of any format. The host holds the body.
type Header interface {
	// ID returns a hash of all fields.
	ID() chain.Hash
	// Link returns the block's height, its parent's ID and the hash of its body.
	Link() (height uint64, parent, body chain.Hash)
}

// Block is the [Header] of a [State]. Votes repeat it, so a certificate is of use without the
// proposal. The root of an epoch has view 0.
type Block struct {
	View, Height, ParentView uint64
	Parent, Body             chain.Hash
}

// ID implements [Header].
func (b Block) ID() chain.Hash {
	return chain.HashOf(fmt.Appendf(nil, "%d %d %d %x %x", b.View, b.Height, b.ParentView, b.Parent[:], b.Body[:]))
}

// Link implements [Header].
func (b Block) Link() (height uint64, parent, body chain.Hash) { return b.Height, b.Parent, b.Body }

// Child returns the block that extends b in a view.
func (b Block) Child(view uint64, body chain.Hash) Block {
	return Block{View: view, Height: b.Height + 1, ParentView: b.View, Parent: b.ID(), Body: body}
}

// String is the block as counterexamples show it.
func (b Block) String() string { return fmt.Sprintf("%x", b.Body[:]) }

// Ancestry follows parent from head to the nearest block for which oldest holds, which may be head.
// It returns the blocks from that one to head, or nil if a parent is unknown.
func Ancestry[H any](tx *rule.Tx, head H, parent func(*rule.Tx, H) (H, bool), oldest func(H) bool) (path []H) {
	for known := true; known; head, known = parent(tx, head) {
		path = append(path, head)
		if oldest(head) {
			slices.Reverse(path)
			return path
		}
	}
	return nil
}
