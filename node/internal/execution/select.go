package execution

import (
	"maps"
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

// BestWithout is like Best, but leaves out some pending transactions. Where it can, it checks only
// those that have a part of the state in common with them. It may add to Taken.
func (b *Builder) BestWithout(withheld map[chain.Hash]bool, bytesMax int) (best []mempool.Entry[any]) {
	suspects, ok := b.dependents(withheld)
	if !ok {
		maps.Copy(b.Taken, withheld)
		return b.Best(bytesMax)
	}
	state := b.On.State
	for _, e := range b.Best(math.MaxInt) {
		if withheld[e.ID] {
			continue
		}
		if len(e.Raw) > bytesMax {
			break
		}
		if suspects[e.ID] {
			next, err := b.check(state, e.X)
			if err != nil {
				continue
			}
			state = next
		}
		best = append(best, e)
		bytesMax -= len(e.Raw)
	}
	return best
}

// dependents returns the pending transactions that have the same part as one of ids. It returns
// false if that saves no checks, or unless each transaction has exactly one part.
func (b *Builder) dependents(ids map[chain.Hash]bool) (map[chain.Hash]bool, bool) {
	describer := b.Executor.ext.Describer
	if len(ids) == 0 || describer == nil || b.Select != nil || b.Pool.Tip != b.On.Tip {
		return nil, false
	}
	partOf := make(map[chain.Hash]string, b.Pool.Len)
	touched := map[string]bool{}
	for e := range b.Pool.All() {
		parts := describer.Traits(e.X).Parts
		if len(parts) != 1 || parts[0] == mempool.AllParts {
			return nil, false
		}
		partOf[e.ID] = parts[0]
		if ids[e.ID] {
			touched[parts[0]] = true
		}
	}
	found := map[chain.Hash]bool{}
	for id, part := range partOf {
		if touched[part] {
			found[id] = true
		}
	}
	return found, true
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
