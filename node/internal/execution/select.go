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
	if b.chosen == nil {
		chosen := append([][]byte{}, b.Select(b, b.Pool.FitWithout(b.Taken, b.On.Tip, b.On.State, math.MaxInt))...)
		b.chosen = slices.DeleteFunc(chosen, func(raw []byte) bool {
			return len(raw) == 0 || len(raw) > b.BodyBytesMax || len(b.Taken) > 0 && b.Taken[chain.HashOf(raw)]
		})
	}
	b.selected = b.admissible(b.chosen, math.MaxInt, bytesMax)
	return slices.Clone(b.selected)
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
