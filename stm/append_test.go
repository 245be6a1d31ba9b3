package stm_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func appendInPlace(tx *stm.Tx, v *stm.Var[[]int], x int) {
	v.Set(tx, append(v.Get(tx), x)) //stmvet:ok the subject of these tests
}

// onOneList returns a program with a task for each body, which runs it for 1 to rounds.
func onOneList(rounds int, bodies ...func(*stm.Tx, *stm.Var[[]int], int)) func(context.Context) error {
	return func(ctx context.Context) error {
		v := stm.NewVar(make([]int, 0, 4)).Label("list")
		return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			for i, body := range bodies {
				s.Go(fmt.Sprint(i), func(ctx context.Context) (err error) {
					for round := 1; round <= rounds && err == nil; round++ {
						err = stm.Do(ctx, func(tx *stm.Tx) error {
							body(tx, v, round)
							return nil
						})
					}
					return err
				})
			}
			return nil
		})
	}
}

func firstFailureWithReruns(program func(context.Context) error) error {
	for seed := range uint64(50) {
		if err := sim.Run(seed, program, sim.Reruns()).Err; err != nil {
			return err
		}
	}
	return nil
}

const appendComplaint = `an append in place .*Var list.* at stm/append_test.go:\d+`

func TestTwoAppendersAreFound(t *testing.T) {
	program := onOneList(1, appendInPlace, func(tx *stm.Tx, v *stm.Var[[]int], x int) { appendInPlace(tx, v, -x) })
	require.Regexp(t, appendComplaint, firstFailureWithReruns(program))
	defer stm.Debug()()
	require.Regexp(t, appendComplaint, sim.Run(1, program).Err)
}

func TestOneAppenderIsAccepted(t *testing.T) {
	for name, other := range map[string]func(*stm.Tx, *stm.Var[[]int], int){
		"reader":  func(tx *stm.Tx, v *stm.Var[[]int], x int) { tx.Check(slices.Contains(v.Get(tx), x)) },
		"drainer": func(tx *stm.Tx, v *stm.Var[[]int], _ int) { v.Set(tx, nil) },
		"consumer": func(tx *stm.Tx, v *stm.Var[[]int], x int) {
			tx.Check(slices.Index(v.Get(tx), x) == 0)
			v.Set(tx, v.Get(tx)[1:])
		},
	} {
		program := onOneList(10, appendInPlace, other)
		require.NoError(t, firstFailureWithReruns(program), name)
		require.Zero(t, underEachCheck(t, program), name)
	}
}

func TestSimulatedAppendersMayTakeTurns(t *testing.T) {
	inTurn := func(turn int) func(*stm.Tx, *stm.Var[[]int], int) {
		return func(tx *stm.Tx, v *stm.Var[[]int], x int) {
			tx.Check(len(v.Get(tx))%2 == turn)
			appendInPlace(tx, v, 2*x+turn)
		}
	}
	require.NoError(t, firstFailureWithReruns(onOneList(10, inTurn(0), inTurn(1))))
}

func TestDebugFindsAnAppendThatIsNotUndone(t *testing.T) {
	failures := underEachCheck(t, func(ctx context.Context) error {
		v := stm.NewVar(make([]int, 0, 4)).Label("list")
		_ = stm.Do(ctx, func(tx *stm.Tx) error {
			appendInPlace(tx, v, 1)
			return errors.New("undone")
		})
		return nil
	})
	require.Regexp(t, appendComplaint, failures[0])
	require.NoError(t, failures[1])
}
