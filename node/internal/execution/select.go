package execution

import (
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
)

// Selector returns transactions for the builder's block, best first. They need not be pending or valid.
type Selector func(b *Builder, pending []mempool.Entry[any]) [][]byte

// Best returns the first transactions that are valid in order on the parent and fit into bytesMax.
func (b *Builder) Best(bytesMax int) []mempool.Entry[any] {
	if b.Select == nil {
		return b.Pool.FitWithout(b.Taken, b.On.Tip, b.On.State, bytesMax)
	}
	if b.selected == nil {
		chosen := slices.Clone(b.Select(b, b.Pool.FitWithout(b.Taken, b.On.Tip, b.On.State, math.MaxInt)))
		chosen = slices.DeleteFunc(chosen, func(raw []byte) bool {
			return len(raw) == 0 || len(raw) > b.BodyBytesMax || len(b.Taken) > 0 && b.Taken[chain.HashOf(raw)]
		})
		b.selected = append([]mempool.Entry[any]{}, b.admissible(chosen, math.MaxInt)...)
	}
	n := 0
	for ; n < len(b.selected) && len(b.selected[n].Raw) <= bytesMax; n++ {
		bytesMax -= len(b.selected[n].Raw)
	}
	return slices.Clone(b.selected[:n])
}

// Supplied returns the IDs of the selected transactions that are not in the pool. Call it after Best.
func (b *Builder) Supplied() map[chain.Hash]bool {
	if len(b.selected) == 0 {
		return nil
	}
	ids := make(map[chain.Hash]bool, len(b.selected))
	for _, e := range b.selected {
		ids[e.ID] = true
	}
	for e := range b.Pool.All() {
		delete(ids, e.ID)
	}
	return ids
}
