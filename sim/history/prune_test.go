package history

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

// change is an input of number. It multiplies by times, adds plus, and returns the result.
type change struct{ times, plus int }

var number = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, output any) (bool, any) {
		next := state.(int)*input.(change).times + input.(change).plus
		return output == nil || output == next, next
	},
}

func TestWritesWithoutAnswersDoNotDoubleTheSteps(t *testing.T) {
	const writes = 16
	for read, want := range map[int]error{0: nil, writes / 2: nil, -1: ErrNotLinearizable} {
		h := New()
		for i := range writes {
			_ = h.Do(t.Context(), 0, change{plus: i + 1}, func(context.Context) (any, error) { return nil, errors.New("late") })
		}
		_ = h.Do(t.Context(), 0, change{times: 1}, func(context.Context) (any, error) { return read, nil })
		steps := 0
		counted := porcupine.Model{Init: number.Init, Step: func(state, input, output any) (bool, any) {
			steps++
			return number.Step(state, input, output)
		}}
		require.Equal(t, want, h.Check(t.Context(), counted))
		require.Less(t, steps, 4*writes*writes)
	}
}

func TestPruningKeepsTheVerdict(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	verdicts := map[bool]int{}
	for range 20_000 {
		ops := make([]porcupine.Operation, 1+random.IntN(7))
		for i := range ops {
			call := random.Int64N(20)
			input := change{times: random.IntN(2), plus: random.IntN(3)}
			ops[i] = porcupine.Operation{Input: input, Call: call, Return: math.MaxInt64}
			if random.IntN(2) == 0 {
				ops[i].Output, ops[i].Return = input.plus+input.times*random.IntN(4), call+1+random.Int64N(6)
			}
		}
		want := porcupine.CheckOperations(number, ops)
		require.Equal(t, want, linearizable(number, ops), "%+v", ops)
		verdicts[want]++
	}
	require.Greater(t, min(verdicts[true], verdicts[false]), 2000)
}
