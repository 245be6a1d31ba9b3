package stm

import (
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// letOthersRun gives other goroutines the time to come to where they must wait.
func letOthersRun() {
	for range 100 {
		runtime.Gosched()
	}
}

// waiterOf registers a wait for the next commit of v, on which no goroutine is parked.
func waiterOf(t *testing.T, v *Var[int]) *wait {
	w := newWait()
	w.nodes = []node{{w: w, c: &v.c, seen: v.c.lock.Load() &^ (waitBit | serialBit)}}
	require.True(t, w.register())
	return w
}

// commitCase is a run on three Vars, and what another transaction does to the first before it commits.
type commitCase struct {
	reads, writes []int
	other         string
	slowly        bool
}

func (c commitCase) check(t *testing.T) {
	what := fmt.Sprintf("%+v", c)
	vars, tx := []*Var[int]{NewVar(0), NewVar(0), NewVar(0)}, newTx()
	tx.begin()
	for _, i := range c.reads {
		vars[i].Get(tx)
	}
	want := []int{0, 0, 0}
	for _, i := range c.writes {
		vars[i].Set(tx, 7)
	}
	tx.bloom = ^uint64(0) // the filter may take any Var for a written one
	var flag uint64
	var waiter *wait
	switch c.other {
	case "commits":
		provoke(t, vars[0])
		want[0] = 1
	case "locks":
		flag = lockBit
	case "reserves":
		flag = serialBit
	case "waits":
		waiter = waiterOf(t, vars[0])
	}
	vars[0].c.lock.Or(flag)
	valid := tx.valid()
	committed := c.slowly && tx.commitSlowly(0) || !c.slowly && tx.commit()
	vars[0].c.lock.And(^flag)

	conflict := (c.other == "commits" || c.other == "locks") && slices.Contains(c.reads, 0)
	require.Equal(t, []bool{!conflict, !conflict}, []bool{valid, committed}, what)
	if waiter != nil {
		require.Equal(t, slices.Contains(c.writes, 0), waiter.fired, what)
		waiter.unregister()
	}
	requireQuiet(t, vars...)
	for i, v := range vars {
		if committed && slices.Contains(c.writes, i) {
			want[i] = 7
		}
		require.Equal(t, want[i], v.Load(bg), what)
	}
}

func TestCommitFailsExactlyIfAReadVarIsChangedOrLocked(t *testing.T) {
	orders := [][]int{{0}, {1}, {0, 1}, {1, 0}, {1, 2}, {2, 1}, {2, 0, 1}, {1, 2, 0}}
	for _, reads := range orders {
		for _, writes := range orders {
			others := []string{"commits", "waits"}
			if !slices.Contains(writes, 0) { // a writer would wait for these
				others = append(others, "locks", "reserves")
			}
			for _, other := range others {
				commitCase{reads, writes, other, false}.check(t)
				commitCase{reads, writes, other, true}.check(t)
			}
		}
	}
}

// Whoever takes a lock word and gives it back must leave the mark of the waiters in it.
func TestWaiterIsStillWokenAfterOthersHeldItsVar(t *testing.T) {
	for name, hold := range map[string]func(v *Var[int]){
		"a failed commit": func(v *Var[int]) {
			stale, tx := NewVar(0), newTx()
			tx.begin()
			v.Set(tx, stale.Get(tx))
			provoke(t, stale)
			require.False(t, tx.commit())
		},
		"a reservation": func(v *Var[int]) {
			require.NoError(t, inSerial(t, NewVar(0), func(tx *Tx) error {
				v.Get(tx)
				return nil
			}))
		},
	} {
		v := NewVar(0)
		waiter := waiterOf(t, v)
		hold(v)
		require.False(t, waiter.fired, name)
		provoke(t, v)
		require.True(t, waiter.fired, name)
	}
}

func TestSerialCommitWakesWhoCameBeforeAndDuringIt(t *testing.T) {
	v := NewVar(0)
	before := waiterOf(t, v)
	var during *wait
	require.NoError(t, inSerial(t, NewVar(0), func(tx *Tx) error {
		v.Set(tx, v.Get(tx)+1)
		during = waiterOf(t, v)
		return nil
	}))
	require.True(t, before.fired && during.fired)
}

func TestCommitWaitsForTheLockOfAnother(t *testing.T) {
	vars := make([]Var[int], 2)
	free, held := vars[0].Init(0), vars[1].Init(0)
	held.c.lock.Store(lockBit)
	var writer sync.WaitGroup
	writer.Go(func() {
		_ = Do(bg, func(tx *Tx) error {
			free.Set(tx, 1)
			held.Set(tx, 1)
			return nil
		})
	})
	letOthersRun()
	early, _ := held.c.value()
	version := clockVersion() + 3*tick
	held.c.lock.Store(version)
	writer.Wait()
	require.Zero(t, early)
	require.Greater(t, held.c.lock.Load(), version)
	requireQuiet(t, free, held)
}

// The writer has the first Var in the order of locks when it finds the second reserved.
func TestCommitHoldsNoLockWhileItWaitsForTheSerialRun(t *testing.T) {
	vars := make([]Var[int], 2)
	first, reserved := &vars[0], &vars[1]
	holder := newTx()
	holder.escalate()
	holder.restart()
	reserved.Get(holder)
	var writer sync.WaitGroup
	writer.Go(func() {
		_ = Do(bg, func(tx *Tx) error {
			first.Set(tx, 2)
			reserved.Set(tx, 2)
			return nil
		})
	})
	letOthersRun()
	for looks := 0; first.c.lock.Load() >= lockBit; looks++ {
		if looks == 2_000_000 {
			holder.endSerial()
			t.Fatal("the writer keeps its lock")
		}
		runtime.Gosched()
	}
	first.Set(holder, first.Get(holder)+1)
	version, _ := next(0)
	require.True(t, holder.commit())
	writer.Wait()
	require.Equal(t, 2, first.Load(bg))
	require.Greater(t, first.c.lock.Load(), version, "the writer has locked it anew")
	requireQuiet(t, first, reserved)
}
