package history

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"
)

// search returns a part of the history as it stood at the first answer that made it fail. That operation
// comes last. The result is nil if the budget does not suffice.
func (j *judge) search(all []porcupine.Operation) []porcupine.Operation {
	for _, part := range partition(j.model, all) {
		failing := j.searchPart(part)
		if failing != nil {
			return failing
		}
	}
	return nil
}

// searchPart admits an operation without an answer only once some answer needs it, since each doubles
// the steps of a check that fails.
func (j *judge) searchPart(all []porcupine.Operation) []porcupine.Operation {
	admitted := slices.DeleteFunc(slices.Clone(all), unanswered)
	spare := slices.DeleteFunc(slices.Clone(all), func(op porcupine.Operation) bool { return !unanswered(op) })
	for {
		failing := j.earliest(admitted)
		if failing == nil {
			return nil
		}
		needed := j.excuse(failing, spare)
		if needed == nil {
			return failing
		}
		admitted = append(admitted, needed...)
		spare = slices.DeleteFunc(spare, func(op porcupine.Operation) bool { return contains(needed, op) })
	}
}

// excuse returns operations without an answer that let a history pass, or nil. It tries each alone, and then all.
func (j *judge) excuse(failing, spare []porcupine.Operation) []porcupine.Operation {
	end := failing[len(failing)-1].Return
	spare = slices.DeleteFunc(slices.Clone(spare), func(op porcupine.Operation) bool { return op.Call > end })
	for _, op := range slices.Backward(spare) {
		if j.passes(with(failing, op)) {
			return []porcupine.Operation{op}
		}
	}
	// If this is the answer that no order explains, the attempt could use up any budget.
	attempt := &judge{model: j.model, left: j.left / 2}
	j.left -= attempt.left
	passes := len(spare) > 1 && attempt.passes(slices.Concat(failing, spare))
	j.left += attempt.left
	if passes {
		return spare
	}
	return nil
}

// earliest returns the shortest beginning of the history that fails, or nil.
func (j *judge) earliest(all []porcupine.Operation) []porcupine.Operation {
	all = slices.SortedStableFunc(slices.Values(all), func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	upTo := func(last int) []porcupine.Operation {
		ops := slices.Clone(all[:last])
		for _, op := range all[last+1:] {
			if op.Call < all[last].Return {
				op.Input = overlapping{op.Input}
				ops = append(ops, op)
			}
		}
		return append(ops, all[last])
	}
	last := sort.Search(len(all), func(i int) bool { return j.fails(upTo(i)) })
	if last == len(all) {
		return nil
	}
	return upTo(last)
}

func unanswered(op porcupine.Operation) bool { return op.Return == math.MaxInt64 }

func contains(ops []porcupine.Operation, op porcupine.Operation) bool {
	return slices.ContainsFunc(ops, func(o porcupine.Operation) bool { return o.Call == op.Call })
}
