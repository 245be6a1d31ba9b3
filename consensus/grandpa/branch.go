package grandpa

import (
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
)

const hashBytes = len(chain.Hash{})

// path is the hashes of consecutive blocks, oldest first. The rules name a block by its path from the
// last final one, so the empty path is that block and a prefix is an ancestor.
type path string

func pathOf(blocks ...chain.Hash) path {
	raw := make([]byte, 0, len(blocks)*hashBytes)
	for _, b := range blocks {
		raw = append(raw, b[:]...)
	}
	return path(raw)
}

func (p path) len() int                   { return len(p) / hashBytes }
func (p path) prefix(blocks int) path     { return p[:blocks*hashBytes] }
func (p path) extends(ancestor path) bool { return strings.HasPrefix(string(p), string(ancestor)) }

// last returns the zero hash for the empty path.
func (p path) last() (h chain.Hash) {
	copy(h[:], p[max(0, len(p)-hashBytes):])
	return h
}

// branch is a path with its position: what a vote is for. The block before it is final for its author.
type branch struct {
	After uint64 // the height of that block
	Path  path
}

// at returns the block that b lists at a height.
func (b branch) at(height uint64) (chain.Hash, bool) {
	if height <= b.After || height-b.After > uint64(b.Path.len()) {
		return chain.Hash{}, false
	}
	return b.Path.prefix(int(height - b.After)).last(), true
}

func (b branch) height() uint64 { return b.After + uint64(b.Path.len()) }

// String is the branch as traces and counterexamples show it.
func (b branch) String() string {
	last := b.Path.last()
	if b.Path != "" {
		return fmt.Sprintf("%x", last[:])
	}
	return fmt.Sprintf("final block %d", b.After)
}

// finalBlock is a finalized block, and the round that justifies it.
type finalBlock struct {
	Height, Round uint64
	Body          chain.Hash
}

// pathTo returns the descendants of f that b lists. There are none if b ends earlier or conflicts.
func (f finalBlock) pathTo(b branch) path {
	if body, ok := b.at(f.Height); b.After == f.Height || ok && body == f.Body {
		return b.Path[int(f.Height-b.After)*hashBytes:]
	}
	return ""
}
