package stm

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBuffersAreKeptUpToTheirLimit(t *testing.T) {
	for extra, wantKept := range map[int]bool{0: true, 1: false} {
		tx := newTx()
		tx.rs = make([]read, 0, keepMost+extra)
		tx.ws = make([]write, 0, keepMost+extra)
		tx.drop()
		require.Equal(t, wantKept, cap(tx.rs) >= keepMost)
		require.Equal(t, wantKept, cap(tx.ws) >= keepMost)

		w := newWait()
		w.nodes = make([]node, nodesKept+extra)
		w.clear()
		require.Equal(t, wantKept, cap(w.nodes) >= nodesKept)
	}
}

func TestIndexIsAtMostHalfFull(t *testing.T) {
	tx := newTx()
	tx.begin()
	for range 300 {
		NewVar(0).Set(tx, 1)
		require.LessOrEqual(t, 2*tx.index.used, len(tx.index.slots))
	}
}

// The slots of the first run carry the number that the count comes back to.
func TestIndexIsEmptyWhenItsCountOfRunsWraps(t *testing.T) {
	ws := make([]write, indexAbove+1)
	for i := range ws {
		ws[i].c = new(core)
	}
	var x index
	x.add(ws)
	x.run = math.MaxUint32
	x.add(ws)
	require.Len(t, slices.DeleteFunc(slices.Clone(x.slots), func(s uint64) bool { return s == 0 }), len(ws))
	require.Equal(t, []int{3, -1, len(ws)}, []int{x.find(ws[3].c, ws), x.find(new(core), ws), x.used})
}

func TestWaitHasOneNodeForEachVar(t *testing.T) {
	a, b := NewVar(0), NewVar(0)
	tx, w := newTx(), newWait()
	tx.begin()
	for _, v := range []*Var[int]{a, b, a, b} {
		v.Get(tx)
	}
	w.take(tx)
	require.Len(t, w.nodes, 2)
	require.Same(t, &w.few[0], &w.nodes[0], "two nodes need no allocation")
}

// The collector does not see a pointer that is stored in the word.
func TestSmallStructWithAPointerIsBoxed(t *testing.T) {
	require.Equal(t, kindWord, kindOf(reflect.TypeFor[struct{ n [1]int }]()))
	require.Equal(t, kindBox, kindOf(reflect.TypeFor[struct{ p *int }]()))
	require.Equal(t, kindBox, kindOf(reflect.TypeFor[struct{ p [1]*int }]()))
}

func TestOnlyEightBytesFitInTheWordAndEveryPointerShapeInThePointer(t *testing.T) {
	require.Equal(t, kindWord, kindOf(reflect.TypeFor[[8]byte]()))
	require.Equal(t, kindBox, kindOf(reflect.TypeFor[[9]byte]()))
	require.Equal(t, kindPtr, kindOf(reflect.TypeFor[chan int]()))
}

func TestLaterLabelReplacesAnEarlierOne(t *testing.T) {
	require.Equal(t, "second", NewVar(0).Label("first").Label("second").c.name())
}

func TestFirstLabelCostsOneAllocation(t *testing.T) {
	var c core
	require.EqualValues(t, 1, testing.AllocsPerRun(10, func() {
		c.extra.Store(nil)
		c.setLabel("name")
	}))
}

func TestContentionRecordsEveryLossForARateBelowOne(t *testing.T) {
	for _, every := range []int{-1, 0, 1} {
		c := RecordContention(every)
		c.Stop()
		c.record(&NewVar(0).c)
		require.Len(t, c.Conflicts(), 1)
		require.EqualValues(t, 1, c.Conflicts()[0].Lost)
	}
}

func TestModelHolds65536ValuesOfAVar(t *testing.T) {
	var m Model
	v := NewVar(0)
	store := func(n int) State {
		return m.Run("", func(tx *Tx) error {
			v.Set(tx, n)
			return nil
		}).Next
	}
	for n := range 1<<16 - 1 {
		store(n)
	}
	require.Equal(t, 1<<16-1, store(1<<16-1).At(0))
	require.Panics(t, func() { store(1 << 16) })
}
