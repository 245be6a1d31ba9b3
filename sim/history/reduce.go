package history

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"
)

// part returns the first of the model's partitions that fails.
func (j *judge) part(all []porcupine.Operation) []porcupine.Operation {
	if j.model.Partition != nil {
		for _, ops := range j.model.Partition(all) {
			if j.fails(ops) {
				return ops
			}
		}
		j.left = 0 // the model's steps may make no sense for a mix of partitions
	}
	return all
}

// earliest returns the history as it stood at the first answer that made it fail. That operation comes last.
func (j *judge) earliest(all []porcupine.Operation) []porcupine.Operation {
	all = slices.SortedStableFunc(slices.Values(all), func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	upTo := func(last int) []porcupine.Operation {
		ops := slices.Clone(all[:last])
		for _, op := range all[last+1:] {
			if op.Call < all[last].Return {
				op.Output, op.Return = nil, math.MaxInt64
				ops = append(ops, op)
			}
		}
		return append(ops, all[last])
	}
	if last := sort.Search(len(all), func(i int) bool { return j.fails(upTo(i)) }); last < len(all) {
		return upTo(last)
	}
	return all
}

// reduce leaves out operations, oldest first, as long as last alone spoils the rest. If its answer would have been
// right earlier, it is stale, and that must stay so: a stale read is no example without the write of its value.
func (j *judge) reduce(rest []porcupine.Operation, last porcupine.Operation) (_ []porcupine.Operation, stale bool) {
	early := last
	early.Call = 0
	stale = j.passes(with(rest, early))
	for size := len(rest); size > 0; {
		before := len(rest)
		for from := 0; from < len(rest) && j.left > 0; {
			fewer := slices.Concat(rest[:from], rest[min(from+size, len(rest)):])
			if j.passes(fewer) && (!stale || j.passes(with(fewer, early))) && j.fails(with(fewer, last)) {
				rest = fewer
			} else {
				from += size
			}
		}
		if size > 1 || len(rest) == before { // a write can go only after its reads
			size /= 2
		}
	}
	return rest, stale
}

func with(ops []porcupine.Operation, op porcupine.Operation) []porcupine.Operation {
	return append(slices.Clip(ops), op)
}
