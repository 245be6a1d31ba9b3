package history

import (
	"context"
	"fmt"
	"runtime/debug"

	"github.com/anishathalye/porcupine"
)

// The budgets of an explanation, in steps of the model. A limit in real time would not replay, and a far
// higher one would let the run be taken for stuck.
const (
	searchSteps = 400_000 // to find the first wrong answer
	reduceSteps = 50_000  // to leave out what that answer does not contradict
	stepsEach   = 50      // more in both, for each operation
)

// comparisonsPerStep is how many calls of Equal cost one step. Porcupine compares a state with all others that
// the same operations have led to, so the comparisons can grow with the square of the steps.
const comparisonsPerStep = 10

// stepsPerPoll is how many steps pass between two looks at the context. So a short check gives its verdict even
// under an ended one, as a transaction that need not wait commits.
const stepsPerPoll = 1 << 14

// judge checks parts of a history within a budget, one at a time.
type judge struct {
	model porcupine.Model
	left  int         // steps
	stop  func() bool // is asked from time to time, on porcupine's goroutine; may be nil

	panicked error // the first panic of the model
}

// watched is the input of an operation whose refusals are wanted. The model sees only the input.
type watched struct {
	input   any
	refused func(state any)
}

// overlapping is the input of an operation that is answered after the end of a part. It takes effect with that
// answer, or not yet. A nil output would not do: a model need not accept one for a read that says ErrNothing.
type overlapping struct{ input any }

// inputOf returns the input that the client has given.
func inputOf(op porcupine.Operation) any {
	if o, ok := op.Input.(overlapping); ok {
		return o.input
	}
	return op.Input
}

func (j *judge) fails(ops []porcupine.Operation) bool  { return j.check(ops) == porcupine.Illegal }
func (j *judge) passes(ops []porcupine.Operation) bool { return j.check(ops) == porcupine.Ok }

// check returns Unknown once the budget is spent or stop says so, and if the model panics. It may do so in a state
// that only this part reaches.
func (j *judge) check(ops []porcupine.Operation) porcupine.CheckResult {
	unknown := j.left <= 0
	survive := func() { // porcupine calls the model on a goroutine of its own
		if r := recover(); r != nil {
			unknown = true
			j.notePanic(r)
		}
	}
	var model porcupine.Model
	model.Init = func() any {
		defer survive()
		return j.model.Init()
	}
	steps, comparisons := 0, 0
	model.Equal = func(a, b any) bool {
		defer survive()
		comparisons++
		if comparisons%comparisonsPerStep == 0 {
			j.left--
		}
		if j.model.Equal == nil {
			return a == b // which a check without overlapping operations has never needed
		}
		return j.model.Equal(a, b)
	}
	if j.model.Hash != nil {
		model.Hash = func(state any) uint64 {
			defer survive()
			return j.model.Hash(state)
		}
	}
	model.StepContext = func(ctx context.Context, state, input, output any) (ok bool, next any) {
		defer survive()
		j.left--
		steps++
		unknown = unknown || j.left <= 0 || steps%stepsPerPoll == 0 && j.stop != nil && j.stop()
		if unknown {
			return false, state
		}
		return j.step(ctx, state, input, output)
	}
	switch ok := porcupine.CheckOperations(model, ops); {
	case unknown:
		return porcupine.Unknown
	case ok:
		return porcupine.Ok
	}
	return porcupine.Illegal
}

// notePanic must be called by a deferred function, while the stack is that of the panic.
func (j *judge) notePanic(value any) {
	if j.panicked == nil {
		j.panicked = inconclusive{fmt.Errorf("history: the model has panicked: %v\n%s", value, debug.Stack())}
	}
}

func (j *judge) step(ctx context.Context, state, input, output any) (ok bool, next any) {
	switch in := input.(type) {
	case watched:
		ok, next = j.step(ctx, state, in.input, output)
		if !ok {
			in.refused(state)
		}
		return ok, next
	case overlapping:
		ok, next = j.step(ctx, state, in.input, output)
		if !ok {
			return true, state
		}
		return true, next
	}
	if j.model.StepContext != nil {
		return j.model.StepContext(ctx, state, input, output)
	}
	return j.model.Step(state, input, output)
}
