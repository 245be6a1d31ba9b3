package stm

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDebugSaysHowAndWhereTheRuleWasBroken(t *testing.T) {
	// alternately runs a body whose two runs, the trial and the real one, differ.
	alternately := func(first, second func(tx *Tx)) func() {
		return func() {
			_ = Do(bg, func(tx *Tx) error {
				first, second = second, first
				second(tx)
				return nil
			})
		}
	}
	reads := func(v *Var[int]) func(*Tx) { return func(tx *Tx) { v.Get(tx) } }
	sets := func(v *Var[int], n int) func(*Tx) { return func(tx *Tx) { v.Set(tx, n) } }
	failsWith := func(first, second error) func(*Tx) error {
		return func(*Tx) error {
			first, second = second, first
			return second
		}
	}
	committed, waitedFor, simulated := NewVar(0), NewVar(0), NewVar(0)
	waitedFor.c.lock.Store(waitBit)
	simulated.c.owner.Store(1)
	provoke(t, committed)
	for says, program := range map[string]func(){
		`it reads ["Var (unlabelled)"] and 0 new ones, then [] and 1 new ones`: alternately(reads(committed), reads(NewVar(0))),
		`it reads [] and 0 new ones, then [] and 1 new ones`:                   alternately(func(*Tx) {}, reads(NewVar(0))),
		`it reads [] and 1 new ones, then ["Var (unlabelled)"] and 0 new ones`: alternately(reads(waitedFor), reads(simulated)),
		`it sets an unlabelled Var[int] to 1, then to 2`:                       alternately(sets(committed, 1), sets(committed, 2)),
		`error "*errors.errorString: a", then with "*fmt.wrapError: a"`: func() {
			_ = Do(bg, failsWith(errors.New("a"), fmt.Errorf("%w", errors.New("a"))))
		},
		`two steps; it was run at stm/debug_report_test.go:`: func() { new(Model).Run("", failsWith(nil, errBoom)) },
		`an append in place has changed the value of Var returned`: func() {
			v := NewVar(make([]int, 0, 4)).Label("returned")
			_, _ = Atomically(bg, func(tx *Tx) ([]int, error) { return append(v.Get(tx), 1), errBoom })
		},
		`its result is 3, then 4`: func() { // the first two runs are not judged, since they lose
			runs := 0
			_, _ = Query(bg, func(tx *Tx) int {
				committed.Get(tx)
				runs++
				if runs == 2 {
					onItsOwn(func() { provoke(t, committed) })
					committed.Set(tx, 0)
				}
				return runs
			})
		},
		`one run retries, another does not`: alternately(func(*Tx) {}, (*Tx).Retry),
		`has changed after it was got at stm/debug_report_test.go:`: func() {
			v := NewVar([]int{1})
			got, _ := Query(bg, v.Get)
			got[0]++
			_, _ = Query(bg, v.Get)
		},
		` and set at stm/debug_report_test.go:`: func() {
			v := NewVar(make([]int, 0, 4))
			_ = Do(bg, func(tx *Tx) error {
				v.Set(tx, append(v.Get(tx), 1))
				return errBoom
			})
		},
		`on another goroutine, at stm/debug_report_test.go:`: func() {
			var refusal any
			_ = Do(bg, func(tx *Tx) error {
				onItsOwn(func() { refusal = caught(func() { committed.Get(tx) }) })
				panic(refusal)
			})
		},
		`a transaction inside the body of another`: func() {
			new(Model).Run("", func(*Tx) error { return Do(bg, add(committed, 1)) })
		},
		`on the same state it gives two steps`: func() {
			a, b := NewVar(0), NewVar(0)
			new(Model).Run("", func(tx *Tx) error {
				a, b = b, a
				a.Get(tx)
				return nil
			})
		},
	} {
		require.Contains(t, complaint(t, program), says)
	}
}

func TestDebugNamesBothOfTwoNestedTransactions(t *testing.T) {
	inner := func(*Tx) error { return Do(bg, add(NewVar(0), 1)) }
	places := regexp.MustCompile(`go:\d+`).FindAllString(complaint(t, func() { _ = Do(bg, inner) }), -1)
	require.Len(t, places, 2)
	require.NotEqual(t, places[0], places[1])
}

// Another Set of the Var is undone in a transaction that fails, and in the one that reads.
func TestUndoneSetsHideNoChangeFromDebug(t *testing.T) {
	v, value := NewVar[[]int](nil), []int{1}
	undone := func(tx *Tx) error {
		v.Set(tx, []int{7})
		return errBoom
	}
	require.Contains(t, complaint(t, func() {
		set(t, v, value)
		_ = Do(bg, undone)
		value[0]++
		_, _ = Query(bg, func(tx *Tx) []int {
			_ = Try(tx, undone)
			return v.Get(tx)
		})
	}), "has changed after its Set")
}

func TestDebugLetsTheOnlyAppenderRetry(t *testing.T) {
	v := NewVar(make([]int, 0, 4))
	ended, cancel := context.WithCancel(bg)
	cancel()
	require.Empty(t, complaint(t, func() {
		_ = Do(ended, func(tx *Tx) error {
			v.Set(tx, append(v.Get(tx), 1))
			return ErrRetry
		})
	}))
}

// Another transaction takes the value out of its Var and changes it, while a run still has it.
func TestDebugDoesNotJudgeARunWhoseValueHasANewOwner(t *testing.T) {
	v, runs := NewVar([]int{1}), 0
	require.Empty(t, complaint(t, func() {
		_, _ = Query(bg, func(tx *Tx) []int {
			got := v.Get(tx)
			runs++
			if runs == 2 { // the one after the trial
				onItsOwn(func() {
					v.Store(bg, nil)
					got[0]++
				})
			}
			return got
		})
	}))
}

func TestDebugLetsAValueChangeWhileItIsOutOfItsVar(t *testing.T) {
	v, value := NewVar[*int](nil), new(1)
	require.Empty(t, complaint(t, func() {
		v.Store(bg, value)
		v.Store(bg, nil)
		*value = 2
		v.Store(bg, value)
		_, _ = Query(bg, v.Get)
		v.Store(bg, nil)
		*value = 3
		_, _ = Query(bg, v.Init(value).Get)
		_, _ = Query(bg, v.Init(new(4)).Get)
	}))
}

func TestDebugNamesTheCallerAndNotTheToolkit(t *testing.T) {
	const module = "github.com/synodkit/synod/"
	for _, c := range []struct {
		function, file    string
		engine, container bool
	}{
		{module + "stm.Do", "run.go", true, false},
		{module + "stm/tmap.New", "map.go", false, true},
		{module + "sync/queue.FIFO", "queue.go", false, true},
		{module + "sync/queue.TestFIFO", "queue_test.go", false, false},
		{"example.com/stm.Do", "main.go", false, false},
	} {
		frame := runtime.Frame{Function: c.function, File: c.file}
		require.Equal(t, []bool{c.engine, c.container}, []bool{isEngine(frame), isContainer(frame)}, c.function)
	}
}
