package compat_test

// TestSameProgramsOnAnacrolix runs this file again with only the stm import changed.

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	stm "github.com/synodkit/synod/stm/compat"
)

func take(v *stm.Var[int], n int) stm.Operation[int] {
	return func(tx *stm.Tx) int {
		v.Set(tx, v.Get(tx)-n)
		tx.Assert(v.Get(tx) >= 0)
		return n
	}
}

func TestTransfersBlockAndConserve(t *testing.T) {
	accounts := []*stm.Var[int]{stm.NewVar(2), stm.NewBuiltinEqVar(0), stm.NewCustomVar(0, func(a, b int) bool { return a != b })}
	count := stm.NewVar(0)
	var tasks sync.WaitGroup
	for i := range 6 {
		tasks.Go(func() {
			for range 200 {
				stm.Atomically(stm.Compose(take(accounts[i%3], 1), take(accounts[(i+1)%3], -1)))
				stm.AtomicModify(count, func(n int) int { return n + 1 })
			}
		})
	}
	tasks.Wait()
	require.Equal(t, 1200, stm.AtomicGet(count))
	for i, want := range []int{2, 0, 0} {
		require.Equal(t, want, stm.AtomicGet(accounts[i]))
	}
}

func TestSelectUndoesAlternativesThatRetry(t *testing.T) {
	v := stm.NewVar(5)
	require.Equal(t, 3, stm.Atomically(stm.Select(take(v, 9), stm.Select(take(v, 7), take(v, 6)), take(v, 3), take(v, 1))))
	require.Equal(t, 2, stm.AtomicGet(v))
}

func TestSelectWaitsForEveryAlternative(t *testing.T) {
	for i := range 2 {
		vars, tried, got := []*stm.Var[int]{stm.NewVar(0), stm.NewVar(0)}, make(chan struct{}), make(chan int)
		signal := sync.OnceFunc(func() { close(tried) })
		go func() {
			got <- stm.Atomically(stm.Select(take(vars[0], 1), take(vars[1], 2), func(tx *stm.Tx) int { signal(); tx.Retry(); return 0 }))
		}()
		<-tried
		stm.AtomicSet(vars[i], 2)
		require.Equal(t, i+1, <-got)
	}
}

func TestWouldBlockAndPanicsWriteNothing(t *testing.T) {
	v := stm.NewVar(1)
	require.False(t, stm.WouldBlock(take(v, 1)))
	require.True(t, stm.WouldBlock(take(v, 2)))
	require.True(t, stm.WouldBlock(stm.Select[int]()))
	require.PanicsWithValue(t, "failed", func() {
		stm.Atomically(stm.VoidOperation(func(tx *stm.Tx) { v.Set(tx, 7); panic("failed") }))
	})
	require.Panics(t, func() { stm.Atomically((*stm.Tx).Retry) })
	require.Equal(t, 1, stm.AtomicGet(v))
}

func TestCustomVarStoresUnchangedValues(t *testing.T) {
	v := stm.NewCustomVar([]int{1}, func(a, b []int) bool { return len(a) != len(b) })
	stm.AtomicSet(v, []int{2})
	require.Equal(t, []int{2}, stm.AtomicGet(v))
}

func TestEqualWritesCauseNoConflict(t *testing.T) {
	for _, v := range []*stm.Var[int]{stm.NewBuiltinEqVar(1), stm.NewCustomVar(1, func(a, b int) bool { return a != b })} {
		out, runs := stm.NewVar(0), 0
		stm.Atomically(stm.VoidOperation(func(tx *stm.Tx) {
			out.Set(tx, v.Get(tx))
			if runs++; runs == 1 {
				var rival sync.WaitGroup
				rival.Go(func() { stm.AtomicSet(v, 1) })
				rival.Wait()
			}
		}))
		require.Equal(t, 1, runs)
	}
}

func TestComposeRunsItsOperationsInOrder(t *testing.T) {
	v := stm.NewVar(0)
	stm.Atomically(stm.Compose(take(v, -5), take(v, 3)))
	require.Equal(t, 2, stm.AtomicGet(v))
}
