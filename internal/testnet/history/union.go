package history

import (
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
)

// withTerm adds the items of a term with since < height <= top to the blocks of a search, which come newest first.
func (x *Index) withTerm(blocks iter.Seq2[matches, error], t term, since, top chain.BlockNo) iter.Seq2[matches, error] {
	return func(yield func(matches, error) bool) {
		added, err := x.newestBlock(t, since, top)
		// yieldAbove yields the term's blocks above a height, and reports whether to go on.
		yieldAbove := func(height chain.BlockNo) bool {
			for err == nil && added.height > height {
				if !yield(added, nil) {
					return false
				}
				added, err = x.newestBlock(t, since, added.height-1)
			}
			if err != nil {
				yield(matches{}, err)
			}
			return err == nil
		}
		for block, failure := range blocks {
			if failure != nil {
				yield(matches{}, failure)
				return
			}
			if !yieldAbove(block.height) {
				return
			}
			if added.height == block.height {
				block.numbers = union(block.numbers, added.numbers)
				added, err = x.newestBlock(t, since, added.height-1)
			}
			if !yield(block, nil) {
				return
			}
		}
		yieldAbove(since)
	}
}

// union returns the numbers of a and b in order, each once.
func union(a, b []uint32) []uint32 {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}
