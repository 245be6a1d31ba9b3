package snowman

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
)

// Vote is a number of draws that prefer a block, and therefore its ancestors. Votes for a block that
// is not processing are ignored. A poll has at most K in all.
type Vote struct {
	Block chain.Hash
	Count int
}

const idBits = 8 * len(chain.Hash{})

// sharedBits returns the length of the common prefix. A byte begins with its lowest bit.
func sharedBits(a, b chain.Hash) int {
	if a == b {
		return idBits
	}
	i := 0
	for a[i] == b[i] {
		i++
	}
	return 8*i + bits.TrailingZeros8(a[i]^b[i])
}

// RecordPoll applies the result of a poll, and returns the blocks that it accepts, oldest first.
func (t *Tree) RecordPoll(votes []Vote) (accepted []chain.Hash) {
	p, voted := t.parameters, t.tally(votes)
	unchanged := t.prefer(t.longestPrefix(voted, p.AlphaPreference))
	_, confident := t.longestPrefix(voted, p.AlphaConfidence)
	before := t.streaks[:min(len(t.streaks), p.Beta-1)]
	t.streaks = nil
	if confident > 0 {
		t.streaks = append(make([]int, 0, len(before)+1), confident)
		for _, length := range before {
			t.streaks = append(t.streaks, min(length, confident, unchanged))
		}
	}
	if len(t.streaks) == p.Beta {
		t.final = max(t.final, t.streaks[p.Beta-1])
	}
	for t.final >= idBits {
		t.accept(t.blocks[0].Height, t.blocks[0].ID)
		accepted = append(accepted, t.root.ID)
	}
	return accepted
}

// Settled reports whether a poll can end early: its outstanding votes cannot lift any block, any
// prefix of an ID, or the tree as a whole to a threshold.
func (t *Tree) Settled(votes []Vote, outstanding int) bool {
	open := func(count int) bool {
		crosses := func(alpha int) bool { return count < alpha && count+outstanding >= alpha }
		return crosses(t.parameters.AlphaPreference) || crosses(t.parameters.AlphaConfidence)
	}
	if outstanding <= 0 || open(0) {
		return outstanding <= 0
	}
	for voted := t.tally(votes); len(voted) > 0; {
		var level []tallied
		level, voted = cutLevel(voted)
		for _, a := range level {
			for _, b := range level {
				n := sharedBits(a.ID, b.ID)
				if a.Parent == b.Parent && (n > 0 || a.Parent == t.root.ID) && open(support(level, a.block, n)) {
					return false
				}
			}
		}
	}
	return true
}

// tallied is a block with the votes for it and its descendants.
type tallied struct {
	block
	votes int
}

// tally returns the blocks that have votes, by height. Each block passes its total to its parent once,
// after all its children have, so no vote reaches an ancestor twice.
func (t *Tree) tally(votes []Vote) []tallied {
	all := make([]tallied, len(t.blocks))
	for _, v := range votes {
		if i := t.index(v.Block); i >= 0 {
			all[i].votes += max(v.Count, 0)
		}
	}
	for i, b := range slices.Backward(t.blocks) {
		all[i].block = b
		for j := i - 1; j >= 0 && all[i].votes > 0; j-- {
			if t.blocks[j].ID == b.Parent {
				all[j].votes += all[i].votes
				break
			}
		}
	}
	return slices.DeleteFunc(all, func(b tallied) bool { return b.votes == 0 })
}

// cutLevel splits off the blocks of the lowest height.
func cutLevel(voted []tallied) (level, rest []tallied) {
	n := 0
	for n < len(voted) && voted[n].Height == voted[0].Height {
		n++
	}
	return voted[:n], voted[n:]
}

// support returns the votes for the first bits of a block's ID.
func support(level []tallied, of block, length int) (votes int) {
	for _, b := range level {
		if b.Parent == of.Parent && sharedBits(b.ID, of.ID) >= length {
			votes += b.votes
		}
	}
	return votes
}

// longestPrefix returns the longest string of bits that has alpha votes and extends what is final, as
// a chain and a length. It is unique, since alpha is a majority.
func (t *Tree) longestPrefix(voted []tallied, alpha int) (path []block, length int) {
	for parent, least := t.root.ID, t.final; length == idBits*len(path); least = 0 {
		var level []tallied
		level, voted = cutLevel(voted)
		best, longest := block{}, least
		for _, a := range level {
			if a.Parent != parent || sharedBits(a.ID, t.blocks[0].ID) < least {
				continue
			}
			for _, b := range level {
				if n := sharedBits(a.ID, b.ID); n > longest && support(level, a.block, n) >= alpha {
					best, longest = a.block, n
				}
			}
		}
		if longest == least {
			break
		}
		path, length, parent = append(path, best), length+longest, best.ID
	}
	return path, length
}

// prefer makes a prefix preferred, and returns how many of its bits already were.
func (t *Tree) prefer(path []block, length int) (unchanged int) {
	for i, id := range t.preferred(make([]chain.Hash, 0, depthMax)) {
		if i < len(path) && unchanged == i*idBits {
			unchanged += sharedBits(id, path[i].ID)
		}
	}
	if unchanged >= length {
		return length
	}
	rank := func(b block) int {
		i := int(b.Height - t.root.Height - 1)
		if i < len(path) && b.Parent == path[i].Parent && sharedBits(b.ID, path[i].ID) >= min(length-i*idBits, idBits) {
			return 0
		}
		return 1
	}
	t.blocks = slices.SortedStableFunc(slices.Values(t.blocks), func(a, b block) int {
		return cmp.Or(cmp.Compare(a.Height, b.Height), rank(a)-rank(b))
	})
	return unchanged
}
