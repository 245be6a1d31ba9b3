package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/stm"
)

// register is the model of a value that is written with "write X". It calls onStep in each step.
func register(onStep func()) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return Nil },
		Step: func(state, input, output any) (bool, any) {
			onStep()
			if data, writes := strings.CutPrefix(input.(string), "write "); writes {
				return true, data
			}
			return output == nil || output == state, state
		},
	}
}

func (h *History) add(ctx context.Context, client int, input string, output any, err error) {
	_ = h.Do(ctx, client, input, func(context.Context) (any, error) { return output, err })
}

// addStaleRead adds a fault that shows only once all orders of some writes without an answer have been tried.
func (h *History) addStaleRead(ctx context.Context, client, unanswered int) {
	h.add(ctx, client, "write a", nil, nil)
	for i := range unanswered {
		h.add(ctx, client, fmt.Sprint("write x", i), nil, io.EOF)
	}
	h.add(ctx, client, "write b", nil, nil)
	h.add(ctx, client, "read", "a", nil)
}

func TestAnswerOfNilIsAnAnswer(t *testing.T) {
	ctx, h, model := t.Context(), New(), register(func() {})
	h.add(ctx, 0, "read", nil, nil)
	h.add(ctx, 0, "write a", nil, nil)
	h.add(ctx, 0, "read", nil, io.EOF)
	require.NoError(t, h.Check(ctx, model))
	h.add(ctx, 0, "read", nil, nil)
	require.Equal(t, ErrNotLinearizable, h.Check(ctx, model), "the write is lost")
}

func TestCheckGivesUpAfterItsSteps(t *testing.T) {
	ctx, h, steps := t.Context(), New(), 0
	h.addStaleRead(ctx, 0, 30)
	err := h.check(ctx, register(func() { steps++ }), 200_000)
	require.ErrorIs(t, err, ErrTooHard)
	require.NotErrorIs(t, err, ErrNotLinearizable)
	require.ErrorContains(t, err, "30 of 33 operations have no answer")
	require.Less(t, steps, 310_000)

	h = New()
	h.addStaleRead(ctx, 0, 12)
	require.ErrorIs(t, h.check(ctx, register(func() {}), glanceSteps), ErrTooHard)
	require.Equal(t, ErrNotLinearizable, h.Check(ctx, register(func() {})), "it goes on after the first glance")
}

func TestCheckEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	h, steps := New(), 0
	h.addStaleRead(ctx, 0, 30)
	err := h.Check(ctx, register(func() {
		if steps++; steps == 1000 {
			cancel(io.ErrClosedPipe)
		}
	}))
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, err, io.ErrClosedPipe)
	require.ErrorAs(t, err, new(inconclusive))
	require.LessOrEqual(t, steps, stepsPerPoll)

	h = New()
	h.addStaleRead(ctx, 0, 1)
	require.Equal(t, ErrNotLinearizable, h.Check(ctx, register(func() {})), "a short check has its verdict anyway")
}

func TestCheckReturnsThePanicOfTheModel(t *testing.T) {
	ctx, h := t.Context(), New()
	h.addStaleRead(ctx, 0, 2)
	for name, spoil := range map[string]func(*porcupine.Model){
		"Init":  func(m *porcupine.Model) { m.Init = func() any { panic("Init") } },
		"Step":  func(m *porcupine.Model) { *m = register(func() { panic("Step") }) },
		"Equal": func(m *porcupine.Model) { m.Equal = func(_, _ any) bool { panic("Equal") } },
		"Hash":  func(m *porcupine.Model) { m.Hash = func(any) uint64 { panic("Hash") } },
	} {
		model := register(func() {})
		spoil(&model)
		err := h.Check(ctx, model)
		require.ErrorContains(t, err, "the model has panicked: "+name)
		require.ErrorContains(t, err, "check_test.go", "it has the stack")
		require.NotErrorIs(t, err, ErrTooHard)
	}
}

func TestHardPartitionHidesNoFaultOfAnother(t *testing.T) {
	model := register(func() {})
	model.Partition = func(all []porcupine.Operation) [][]porcupine.Operation {
		parts := make([][]porcupine.Operation, 2)
		for _, op := range all {
			parts[op.ClientId] = append(parts[op.ClientId], op)
		}
		return parts
	}
	ctx, h := t.Context(), New()
	h.addStaleRead(ctx, 0, 30)
	h.add(ctx, 1, "read", nil, nil)
	require.ErrorIs(t, h.check(ctx, model, glanceSteps), ErrTooHard)
	h.addStaleRead(ctx, 1, 0)
	require.Equal(t, ErrNotLinearizable, h.check(ctx, model, glanceSteps))
}

// fatal is a test that panics with its failure.
type fatal struct{ testing.TB }

func (fatal) Fatalf(format string, args ...any) { panic(fmt.Errorf(format, args...)) }

func TestFindsTakesOnlyAVerdictForTheBug(t *testing.T) {
	h := New()
	h.addStaleRead(t.Context(), 0, 30)
	tooHard := h.check(t.Context(), register(func() {}), 0)
	modelPanic := h.Check(t.Context(), register(func() { panic("bad model") }))
	// The order of two tasks decides which error a run has.
	either := func(errs ...error) simtest.Scenario {
		return func(ctx context.Context) error {
			last := stm.NewVar(0)
			err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				for i := range 2 {
					s.Go("client", func(ctx context.Context) error { last.Store(ctx, i); return nil })
				}
				return nil
			})
			return errors.Join(err, errs[last.Load(ctx)])
		}
	}
	for _, err := range []error{tooHard, modelPanic} {
		require.PanicsWithError(t, "simtest: the planted bug was not found, and a run had no verdict: "+err.Error(), func() {
			simtest.Finds(fatal{t}, either(err, err), simtest.Runs(5))
		})
	}
	require.Contains(t, simtest.Finds(t, either(tooHard, ErrNotLinearizable)), ErrNotLinearizable.Error())
	require.Contains(t, simtest.Finds(t, either(ErrNotLinearizable, tooHard)), ErrNotLinearizable.Error())
}

func TestRecordingTakesLinearMemory(t *testing.T) {
	allocated := func(operations int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		h := New()
		for range operations {
			h.add(t.Context(), 0, "write a", nil, nil)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	require.Less(t, allocated(4000), 15*allocated(400))
}

// A slow machine needs longer for the steps than a simulation allows for one of its own.
func TestLongCheckIsNotTakenForStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := sim.Run(1, func(ctx context.Context) error {
			h := New()
			h.addStaleRead(ctx, 0, 30)
			return h.check(ctx, register(func() { <-time.NewTimer(time.Millisecond).C }), 0)
		})
		require.ErrorIs(t, r.Err, ErrTooHard)
	})
}

func TestRunWithoutAVerdictFailsAtOnce(t *testing.T) {
	h, runs := New(), 0
	h.addStaleRead(t.Context(), 0, 30)
	tooHard := h.check(t.Context(), register(func() {}), 0)
	defer func() {
		require.Contains(t, fmt.Sprint(recover()), "has no verdict: history: too hard to judge")
		require.Equal(t, 1, runs)
	}()
	simtest.Check(fatal{t}, func(context.Context) error {
		runs++
		return tooHard
	})
}
