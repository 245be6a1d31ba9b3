package coin

import (
	"bytes"
	"slices"

	"github.com/synodkit/synod/chain"
)

// blockEdits collects the accounts that a block without staking changes, so that each branch of the
// trie is copied once per block and not twice per transfer.
type blockEdits struct{ accounts map[Address]Account }

// beginEdits returns a state that is changed in place. It must not leave Body or Apply before
// endEdits. A refused payment changes nothing, so neither of them needs an earlier state.
func (s State) beginEdits() State {
	s.edits = &blockEdits{map[Address]Account{}}
	return s
}

// endEdits returns the immutable state with all edits in its trie.
func (s State) endEdits() State {
	leaves := make([]placedLeaf, 0, len(s.edits.accounts))
	for a, x := range s.edits.accounts {
		leaves = append(leaves, placedLeaf{chain.HashOf(a[:]), leaf(a, x)})
	}
	slices.SortFunc(leaves, func(a, b placedLeaf) int { return bytes.Compare(a.path[:], b.path[:]) })
	s.accounts, s.edits = s.accounts.setAll(leaves, 0), nil
	return s
}

type placedLeaf struct {
	path chain.Hash
	leaf *trie
}

// setAll is like set for each of the leaves, which are sorted by path.
func (t *trie) setAll(leaves []placedLeaf, depth int) *trie {
	for ; len(leaves) > 0 && (t == nil || t.kids == nil); leaves = leaves[1:] { // until t is a branch
		t = t.set(&leaves[0].path, depth, leaves[0].leaf)
	}
	if len(leaves) == 0 {
		return t
	}
	branch := &trie{bits: t.bits, kids: slices.Clone(t.kids)}
	for len(leaves) > 0 {
		digit, n := nibble(&leaves[0].path, depth), 1
		for n < len(leaves) && nibble(&leaves[n].path, depth) == digit {
			n++
		}
		i, ok := branch.at(digit)
		if !ok {
			branch.bits, branch.kids = branch.bits|1<<digit, slices.Insert(branch.kids, i, nil)
		}
		branch.kids[i], leaves = branch.kids[i].setAll(leaves[:n], depth+1), leaves[n:]
	}
	return branch
}
