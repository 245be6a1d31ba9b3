package history

import (
	"context"
	"errors"
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/sim/record"
)

// ErrTooHard is wrapped by the error of a [History.Check] that has given up. The history may be right or wrong.
var ErrTooHard = errors.New("history: too hard to judge")

// inconclusive marks an error that says nothing about the service.
type inconclusive struct{ error }

// Inconclusive keeps simtest.Finds from taking the error for the injected bug, and simtest.Check from shrinking its run.
func (inconclusive) Inconclusive() {}

// Unwrap returns the marked error.
func (e inconclusive) Unwrap() error { return e.error }

// The budgets of a check, in steps of the model for each partition. A limit in real time would not replay.
const (
	checkSteps  = 50_000_000 // more than correct runs of examples/abd need
	glanceSteps = 100_000    // before any partition gets all, so that a hard one hides no plain fault of another
)

// Check judges the history by the service's sequential model. It returns nil or [ErrNotLinearizable] only as a verdict.
// Without one, its error wraps [ErrTooHard], or the error of ctx, or has the panic of the model.
//
// After ErrNotLinearizable, the report of simtest lists a few operations that contradict each other, with their messages.
// To find them, a run with a record also gives the model parts of the history, and calls its DescribeOperation for values
// without pointers, slices or maps.
func (h *History) Check(ctx context.Context, model porcupine.Model) error {
	return h.check(ctx, model, checkSteps)
}

func (h *History) check(ctx context.Context, model porcupine.Model, steps int) error {
	all := h.all(ctx)
	err := checkParts(ctx, model, partition(model, all), steps)
	if err == ErrNotLinearizable && show.Recording(ctx) {
		for _, line := range explain(model, all) {
			record.Note(ctx, show.Finding+line)
		}
	}
	return err
}

func partition(model porcupine.Model, all []porcupine.Operation) [][]porcupine.Operation {
	if model.Partition == nil {
		return [][]porcupine.Operation{all}
	}
	return model.Partition(all)
}

// checkParts checks one partition after the other. In parallel, chance would decide which error comes first.
func checkParts(ctx context.Context, model porcupine.Model, parts [][]porcupine.Operation, steps int) error {
	var hard [][]porcupine.Operation
	for _, part := range parts {
		if err := checkPart(ctx, model, part, glanceSteps); errors.Is(err, ErrTooHard) {
			hard = append(hard, part)
		} else if err != nil {
			return err
		}
	}
	for _, part := range hard {
		if err := checkPart(ctx, model, part, steps); err != nil {
			return err
		}
	}
	return nil
}

func checkPart(ctx context.Context, model porcupine.Model, ops []porcupine.Operation, steps int) error {
	steps += stepsEach * len(ops)
	j := &judge{model: model, left: steps, stop: poller(ctx)}
	switch result := j.check(ops); {
	case result == porcupine.Ok:
		return nil
	case result == porcupine.Illegal:
		return ErrNotLinearizable
	case j.panicked != nil:
		return j.panicked
	case j.left > 0:
		return inconclusive{interrupted(ctx)}
	}
	open := 0
	for _, op := range ops {
		if unanswered(op) {
			open++
		}
	}
	return inconclusive{fmt.Errorf("%w within %d steps of the model: %d of %d operations have no answer, and each can double the steps",
		ErrTooHard, steps, open, len(ops))}
}

// poller returns a function that reports whether ctx has ended, and that tells a simulation that its step is not stuck.
// It does not call ctx, which in a simulation belongs to the tasks.
func poller(ctx context.Context) func() bool {
	done := ctx.Done()
	world := seam.From(ctx)
	return func() bool {
		if world != nil {
			world.Working()
		}
		select {
		case <-done:
			return true
		default:
			return false
		}
	}
}

// interrupted returns the error of a check whose context has ended.
func interrupted(ctx context.Context) error {
	if cause := context.Cause(ctx); cause != ctx.Err() {
		return fmt.Errorf("history: %w: %w", ctx.Err(), cause)
	}
	return fmt.Errorf("history: %w", ctx.Err())
}
