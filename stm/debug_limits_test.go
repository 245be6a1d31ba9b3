package stm

import (
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/mutation"
)

func TestDebugQuotesSixtyBytesOfAValue(t *testing.T) {
	text := strings.Repeat("x", 60)
	require.Equal(t, text, short(text))
	require.Equal(t, text+"...", short(text+"y"))
}

func TestDebugRemembersABoundedNumberOfVars(t *testing.T) {
	d := &debugger{frozen: map[*core]frozen{}, appenders: map[*core]string{}}
	endTrial := func() {
		check := inPlaceCheck{watch: mutation.New(false)}
		check.endTrial(&extraTx{d: d}, nil, false)
	}
	cores := make([]core, frozenMax+1)
	for i := range frozenMax {
		if i == frozenMax-1 {
			endTrial()
		}
		d.remember(&cores[i], frozen{})
		d.appenders[&cores[i]] = ""
	}
	require.Equal(t, []int{frozenMax, frozenMax}, []int{len(d.frozen), len(d.appenders)})
	d.remember(&cores[frozenMax], frozen{})
	endTrial()
	require.Equal(t, []int{1, 0}, []int{len(d.frozen), len(d.appenders)})
}

func TestDebugStaysOnUntilEachUserHasStopped(t *testing.T) {
	defer Debug()()
	stop := Debug()
	stop()
	stop()
	require.NotNil(t, debugging.Load())
}

// A hook may change what its transaction has taken out of a Var, so it must not run while others look into that.
func TestDebugAwaitsInspectionsBeforeTheFirstHook(t *testing.T) {
	tx := newTx()
	tx.begin()
	tx.OnCommit(func() { t.Error("the hook runs first") })
	(&extraTx{d: new(debugger)}).freeze(tx)
	tx.after[0]()
}

// The last user of debug mode counts down first, and then turns the mode off.
func TestDebugDoesNotJoinASessionThatIsEnding(t *testing.T) {
	if !debugging.CompareAndSwap(nil, new(debugger)) {
		t.Skip("debug mode is on")
	}
	started, stop := make(chan struct{}), make(chan func())
	go func() {
		close(started)
		stop <- Debug()
	}()
	<-started
	for range 100 {
		runtime.Gosched()
	}
	debugging.Store(nil)
	defer (<-stop)()
	require.NotNil(t, debugging.Load())
}

func TestDebugFollowsPointersUpToItsLimit(t *testing.T) {
	const limit = 8
	for used, wantFollowed := range map[int]bool{limit: true, limit + 1: false} {
		printed := func(n int) string {
			p := printer{out: make([]byte, used), limit: limit}
			p.behind(reflect.ValueOf(&n))
			return string(p.out)
		}
		require.Equal(t, wantFollowed, printed(1) != printed(2), "after %d bytes", used)
	}
}

func TestDebugNamesOnlyTheVarsInWhichTwoRunsDiffer(t *testing.T) {
	both := &NewVar(0).Label("both").c
	used := map[*core]bool{both: true}
	for _, label := range []string{"c", "b", "a"} {
		used[&NewVar(0).Label(label).c] = true
	}
	require.Equal(t, `["Var a" "Var b" "Var c"] and 0 new ones`, others(used, map[*core]bool{both: true}))
}

func TestDebugStillChecksABodyAfterItsWait(t *testing.T) {
	defer Debug()()
	synctest.Test(t, func(t *testing.T) {
		ready, runs := NewVar(false), 0
		go func() {
			synctest.Wait()
			ready.Store(bg, true)
		}()
		complaint := caught(func() {
			_, _ = Query(bg, func(tx *Tx) int {
				tx.Check(ready.Get(tx))
				runs++
				return runs
			})
		})
		require.Contains(t, complaint, "the body is not pure")
	})
}

func TestDebugReportsAWriteInPlaceBeforeAnAppend(t *testing.T) {
	defer Debug()()
	list, counts := NewVar(make([]int, 0, 4)), NewVar([]int{0}).Label("counts")
	complaint := caught(func() {
		_ = Do(bg, func(tx *Tx) error {
			list.Set(tx, append(list.Get(tx), 1))
			counts.Get(tx)[0]++
			return errBoom
		})
	})
	require.Contains(t, complaint, "a write in place has changed the value of Var counts")
}
