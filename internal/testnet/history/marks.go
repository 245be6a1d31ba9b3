package history

import (
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
)

// truncatedKind is the kind of the event that a block records in place of those that it has no room for.
const truncatedKind = "truncated"

// isMark reports whether an item is that event. Any of the lost events might have passed a filter, so every
// filter finds a mark. A transaction is never one, or a sender could write into every account's history.
func isMark(tx chain.Hash, r api.Result) bool {
	return tx == chain.Hash{} && len(r.Events) == 1 && r.Events[0].Kind == truncatedKind
}

func markTerm() term { return word{role: markRole}.term() }

// withMarks adds the marks with since < height <= top to the blocks of a search, which come newest first.
func (x *Index) withMarks(blocks iter.Seq2[matches, error], since, top chain.BlockNo) iter.Seq2[matches, error] {
	return func(yield func(matches, error) bool) {
		mark, err := x.newestBlock(markTerm(), since, top)
		// yieldAbove yields the marks above a height, and reports whether to go on.
		yieldAbove := func(height chain.BlockNo) bool {
			for err == nil && mark.height > height {
				if !yield(mark, nil) {
					return false
				}
				mark, err = x.newestBlock(markTerm(), since, mark.height-1)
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
			if mark.height == block.height {
				block.numbers = union(block.numbers, mark.numbers)
				mark, err = x.newestBlock(markTerm(), since, mark.height-1)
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
