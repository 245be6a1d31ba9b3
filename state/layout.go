package state

import (
	"bytes"
	"crypto/sha256"
	"math"

	"github.com/synodkit/synod/chain"
)

// bucketBytesMax bounds the keys and values of a page with several entries. A page is read, hashed and
// written whole, so each change of an entry also pays for its neighbours.
const bucketBytesMax = 8 << 10

// layout tells apart the ways in which one content can be divided into pages. v0.10.0 was the last
// release to divide by the number of entries alone. Its pages stay until an entry of theirs is written,
// so two versions can hold equal subtrees in different pages. Commits, pruning and the cache skip a
// subtree that they know, and would lose pages if they knew it by its hash alone.
//
// The layout is zero if the number of entries alone gives the division, at every level. Such a subtree
// is stored as v0.10.0 stores it. Any other branch has a hash of its children's layouts.
type layout [layoutBytes]byte

const layoutBytes = 16

// largeEntryLevel is the level of each page with one entry above bucketBytesMax. That page has no true
// position, or it would be written again whenever a neighbour's arrival or deletion changed its depth.
const largeEntryLevel = math.MaxUint8

// pageID identifies a subtree and its division into pages. The zero value is the empty subtree.
type pageID struct {
	hash   chain.Hash
	layout layout
}

func (n *node) id() pageID {
	if n == nil {
		return pageID{}
	}
	return pageID{n.hash, n.layout}
}

func (n *node) isBranch() bool {
	return n != nil && (n.count > bucketMax || n.count > 1 && n.layout != layout{})
}

func (n *node) isLargeEntry() bool { return n != nil && n.count == 1 && n.layout != layout{} }

// place sets the position of a node that has its summary and layout.
func (n *node) place(at position) {
	n.position = at
	if n.isLargeEntry() {
		n.position = position{level: largeEntryLevel}
	}
}

// fitsBucket reports whether a subtree is written as a single page.
func (s summary) fitsBucket() bool {
	return s.count <= 1 || s.count <= bucketMax && s.bytes <= bucketBytesMax
}

// sizeOf returns the summary of entries without its hash.
func sizeOf(entries []*entry) summary {
	s := summary{count: uint64(len(entries))}
	for _, e := range entries {
		s.bytes += uint64(len(e.key) + len(e.value))
	}
	return s
}

// layoutOf returns the layout of a new page with the summary sum.
func layoutOf(page subtree, sum summary) layout {
	if page.children == nil {
		if sum.bytes > bucketBytesMax {
			return layout{1}
		}
		return layout{}
	}
	var below [fanout * layoutBytes]byte
	byCountAlone := sum.count > bucketMax
	for i, child := range page.children {
		if child != nil && child.layout != (layout{}) {
			copy(below[i*layoutBytes:], child.layout[:])
			byCountAlone = false
		}
	}
	if byCountAlone {
		return layout{}
	}
	hash := sha256.Sum256(below[:])
	return layout(hash[:layoutBytes])
}

// appendID appends the hash, and the layout without its trailing zeros.
func appendID(b []byte, n *node) []byte {
	b = append(b, n.hash[:]...)
	if n.layout == (layout{}) {
		return b
	}
	return append(b, bytes.TrimRight(n.layout[:], "\x00")...)
}

// counterparts returns what another version has in the place of each child of a branch, given what it has
// in the place of that branch. A large entry stands for all children, since it may have moved into one.
func (db *DB) counterparts(other *node) (out [fanout]*node, err error) {
	if !other.isLargeEntry() {
		return db.children(other)
	}
	for i := range out {
		out[i] = other
	}
	return out, nil
}

// holdsDeeper reports whether n is a large entry that another version has at a greater depth, given what
// that version has in the place of n.
func (db *DB) holdsDeeper(other, n *node) (bool, error) {
	if !n.isLargeEntry() || !other.isBranch() {
		return false, nil
	}
	p, err := db.page(n)
	if err != nil {
		return false, err
	}
	for other.isBranch() {
		children, err := db.children(other)
		if err != nil {
			return false, err
		}
		other = children[other.digit(&p.entries[0].path)]
	}
	return other.id() == n.id(), nil
}
