package rule

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
)

func TestAReplacedAlarmNeitherRingsForNorHidesItsSuccessor(t *testing.T) {
	a := &alarm{at: 1, number: 2, rang: stm.NewVar(int64(0))}
	for _, step := range []struct {
		rings int64
		rung  bool
	}{{1, false}, {2, true}, {1, true}} {
		a.ring(t.Context(), step.rings)
		rung, err := stm.Query(t.Context(), a.rung)
		require.NoError(t, err)
		require.Equal(t, step.rung, rung, "after setting %d has rung", step.rings)
	}
}
