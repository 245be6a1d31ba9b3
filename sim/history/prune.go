package history

import (
	"context"
	"math"
	"reflect"
	"slices"

	"github.com/anishathalye/porcupine"
)

// linearizable is porcupine's check without the orders in which an operation without an answer makes
// no difference to the next one. Otherwise each such operation would double the steps.
//
// That loses no solution. The operation can take effect after all answers instead, and so the
// solution with the fewest such operations before the last answer is never left out.
func linearizable(model porcupine.Model, ops []porcupine.Operation) bool {
	if !slices.ContainsFunc(ops, unanswered) {
		return porcupine.CheckOperations(model, ops)
	}
	p := pruner{model}
	pruned := porcupine.Model{
		Partition:   p.partition,
		Init:        func() any { return prunedState{current: model.Init()} },
		StepContext: p.step,
		Equal:       func(a, b any) bool { return p.equal(a.(prunedState).current, b.(prunedState).current) },
	}
	if model.Hash != nil {
		pruned.Hash = func(state any) uint64 { return model.Hash(state.(prunedState).current) }
	}
	return porcupine.CheckOperations(pruned, ops)
}

// pruner wraps a model for linearizable.
type pruner struct{ model porcupine.Model }

type prunedState struct {
	current  any
	previous any  // the state before the last operation
	optional bool // the last operation has no answer
	ended    bool // all answers are explained
}

// optional is the input of an operation without an answer.
type optional struct{ input any }

// end is the input of an added operation that follows all answers.
type end struct{}

func (p pruner) partition(all []porcupine.Operation) (parts [][]porcupine.Operation) {
	original := [][]porcupine.Operation{all}
	if p.model.Partition != nil {
		original = p.model.Partition(all)
	}
	for _, part := range original {
		part = with(part, porcupine.Operation{Input: end{}, Call: math.MaxInt64 - 2, Return: math.MaxInt64 - 1})
		for i, op := range part {
			if unanswered(op) {
				part[i].Input = optional{op.Input}
			}
		}
		parts = append(parts, part)
	}
	return parts
}

func (p pruner) step(ctx context.Context, state, input, output any) (bool, any) {
	s := state.(prunedState)
	if _, ends := input.(end); ends || s.ended {
		return true, prunedState{current: s.current, ended: true}
	}
	o, isOptional := input.(optional)
	if isOptional {
		input = o.input
	}
	ok, next := stepOf(ctx, p.model, s.current, input, output)
	if ok && s.optional {
		okWithout, nextWithout := stepOf(ctx, p.model, s.previous, input, output)
		ok = !okWithout || !p.equal(next, nextWithout)
	}
	return ok, prunedState{current: next, previous: s.current, optional: isOptional}
}

// equal takes states that cannot be compared for different, which only costs steps.
func (p pruner) equal(a, b any) bool {
	if p.model.Equal != nil {
		return p.model.Equal(a, b)
	}
	return (a == nil || reflect.ValueOf(a).Comparable()) && a == b
}

func stepOf(ctx context.Context, model porcupine.Model, state, input, output any) (ok bool, next any) {
	if model.StepContext != nil {
		return model.StepContext(ctx, state, input, output)
	}
	return model.Step(state, input, output)
}
