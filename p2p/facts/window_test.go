package facts

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAWindowFollowsTheClientsSpeed(t *testing.T) {
	const target = time.Second
	for name, c := range map[string]struct {
		facts      int // of a window of 100
		busy, took time.Duration
		want       int
	}{
		"slow work shrinks it":          {100, 4 * target, 4 * target, 25},
		"but never to nothing":          {100, time.Hour, time.Hour, 1},
		"a pause does not shrink it":    {100, 0, time.Hour, 100},
		"an empty window tells nothing": {0, 0, 0, 100},
		"it grows to the proven rate":   {100, 0, target / 2, 200},
		"but at most eightfold":         {100, 0, 0, 800},
	} {
		var u usage
		began := time.Unix(1, 0)
		u.add(c.facts, began, began.Add(c.busy))
		require.Equal(t, c.want, u.resize(100, target, began.Add(c.took)), name)
	}
}
