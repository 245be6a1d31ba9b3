package stm_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestInitMakesEmbeddedVarsFreeOfAllocations(t *testing.T) {
	vs := make([]stm.Var[int], 2)
	require.Same(t, &vs[1], vs[1].Init(7))
	require.Equal(t, 7, vs[1].Load(t.Context()))
	require.Zero(t, testing.AllocsPerRun(100, func() { vs[1].Store(context.Background(), 1000) }))
	require.Equal(t, 1000, vs[1].Load(t.Context()))
}

func TestStoreWakesWaitersUnderAnEndedContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, woken := stm.NewVar(""), make(chan string)
		go func() {
			s, _ := stm.Query(t.Context(), func(tx *stm.Tx) string { tx.Check(v.Get(tx) != ""); return v.Get(tx) })
			woken <- s
		}()
		synctest.Wait()
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		v.Store(ended, "set")
		require.Equal(t, "set", <-woken)
	})
}

// Every run is disturbed by a Store between its two reads, until the reader is pinned.
func TestStoreConflictsWithReadersAndSparesPinnedOnes(t *testing.T) {
	a, b, runs := stm.NewVar(0), stm.NewVar(0), 0
	_, err := stm.Query(t.Context(), func(tx *stm.Tx) int {
		first := a.Get(tx)
		runs++
		var wg sync.WaitGroup
		wg.Go(func() { a.Store(t.Context(), runs); b.Store(t.Context(), runs) }) //stmvet:ok a conflict on purpose
		wg.Wait()                                                                //stmvet:ok as above
		require.Equal(t, first, b.Get(tx), "one moment")
		return first
	})
	require.NoError(t, err)
	require.Equal(t, 5, runs)
}
