package stm

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// pinnedView is a pinned run, and the values that it must see.
type pinnedView struct {
	tx   *Tx
	want [2]int
}

// Runs are pinned and end in any order, among commits and prunes.
func TestEveryPinnedRunKeepsItsMoment(t *testing.T) {
	vars := []*Var[int]{NewVar(0), NewVar(0)}
	var latest [2]int
	var open []pinnedView
	defer func() {
		for _, view := range open {
			view.tx.unpin()
		}
		requireQuiet(t, vars...)
	}()
	random := rand.New(rand.NewPCG(1, 2))
	for step := 1; step <= 2000; step++ {
		switch i, choice := random.IntN(len(vars)), random.IntN(8); {
		case choice < 3:
			latest[i] = step
			set(t, vars[i], step)
		case choice < 5 && len(open) < 5:
			open = append(open, pinnedView{newTx(), latest})
			open[len(open)-1].tx.pin()
		case choice < 7 && len(open) > 0:
			ending := random.IntN(len(open))
			open[ending].tx.unpin()
			open = slices.Delete(open, ending, ending+1)
		default:
			clock.pins.mu.Lock()
			clock.pins.prune()
			clock.pins.mu.Unlock()
			wanted := map[int]bool{}
			for _, view := range open {
				wanted[view.want[i]] = true
			}
			delete(wanted, latest[i])
			require.Len(t, wanted, versionsKept(vars[i]), "step %d: a prune leaves what is wanted", step)
		}
		for _, view := range open {
			view.tx.restart()
			require.Equal(t, view.want, [2]int{vars[0].Get(view.tx), vars[1].Get(view.tx)}, "step %d", step)
			require.Equal(t, view.want == latest, view.tx.valid(), "step %d: a wait would see what has changed since", step)
		}
	}
}

// After a prune that leaves much, the next one waits until as much has been added.
func TestPruneWaitsLongerTheMoreItLeft(t *testing.T) {
	vars, staying := make([]Var[int], 2*pruneAfter), newTx()
	staying.pin()
	for i := range vars {
		vars[i].Store(bg, 1)
	}
	passing := newTx()
	passing.pin()
	passing.unpin()
	after := []int64{clock.pins.added.Load(), clock.pins.limit}
	staying.unpin()
	require.Equal(t, []int64{0, 2 * pruneAfter}, after)
	require.Zero(t, clock.pins.limit)
}
