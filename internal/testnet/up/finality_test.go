package up

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFinalityMustAdvanceAfterTheFaults(t *testing.T) {
	var m moment
	see := func(calm bool, first, second uint64) {
		next := twoNodes(50)
		next.goal, next.agreed, next.calm, next.views[0].Final, next.views[1].Final = 20, true, calm, first, second
		next.finalGoal = next.finalGoalAfter(m)
		m = next
	}
	see(false, 5, 5)
	see(true, 30, 25)
	require.False(t, m.done(), "the goal was final before the fault ended")
	p := &progress{limit: time.Minute}
	require.False(t, p.see(start, m))
	see(true, 40, 30)
	require.False(t, m.done())
	require.False(t, p.see(start.Add(time.Minute), m), "finality has moved")
	require.True(t, p.see(start.Add(2*time.Minute), m))
	see(true, 40, 31)
	require.True(t, m.done())

	whole := hashesOf(50, 99, 0)
	reports := []report{{name: "a", hashes: whole, final: 40}, {name: "b", hashes: whole, final: 30}}
	s, err := judge(reports, ending{until: 20, final: 31})
	require.EqualError(t, err, "finality did not advance to block 31: b at 30")
	require.EqualValues(t, 30, s.Final)
	_, err = judge(reports, ending{until: 20, final: 30})
	require.NoError(t, err)
}
