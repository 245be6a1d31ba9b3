package chainsel

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/chain"
)

// The room in the store is for forks. A spare block is one that may have cost its maker little, and that only
// spare blocks extend. All of them share Config.VolatileBytesMax, and take no room from a fork.

// isCheap reports whether one maker could send many blocks like h: a leader can sign any number of rivals for one
// height, each of which may be selected for a moment, or any number of blocks without a parent. A run of orphans is
// usual in a sync, and is not cheap unless only Config.CheckLink, which needs the parent's state, could tell.
func (v *volatile[S]) isCheap(h *held[S]) bool {
	lone := v.by[h.block.Header.Prev()] == nil
	return lone || h.undone || !h.linked && v.checksLinks
}

// spare returns the spare blocks in an order in which each is a leaf once those before it have gone. Older leaves come first.
func (v *volatile[S]) spare() (spare []*held[S]) {
	leaves := slices.SortedFunc(slices.Values(v.leaves.all), func(a, b *held[S]) int { return cmp.Compare(a.seq, b.seq) })
	spareKids := map[chain.Hash]int{}
	for _, h := range leaves {
		for h != nil && v.isCheap(h) && spareKids[h.hash()] == len(v.kids[h.hash()]) {
			spare = append(spare, h)
			prev := h.block.Header.Prev()
			spareKids[prev]++
			h = v.by[prev]
		}
	}
	return spare
}

// evictSpare brings the spare blocks within bytesMax, and shows each that it takes out to gone.
func (v *volatile[S]) evictSpare(gone func(*held[S])) {
	if v.staged+int64(v.bytes) <= int64(v.bytesMax) {
		return
	}
	size := func(h *held[S]) int64 {
		return int64(len(h.block.Header.Bytes())) + int64(h.block.Header.Fields().BodySize)
	}
	spare, bytes := v.spare(), int64(0)
	for _, h := range spare {
		bytes += size(h)
	}
	// The last one stays, or a block above bytesMax could neither begin a fork nor extend the selection.
	for ; bytes > int64(v.bytesMax) && len(spare) > 1; spare = spare[1:] {
		bytes -= size(spare[0])
		gone(spare[0])
		v.remove(spare[0])
	}
}
