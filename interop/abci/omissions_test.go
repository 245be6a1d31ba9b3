package abci

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBurstOfOmissionsIsNotForgotten(t *testing.T) {
	var o omissions
	decide := func(leader, omitting, complete int) bool {
		for i := range omitting + complete {
			o = o.after(leader, i < omitting)
		}
		return o.excessive()
	}
	for range 100 {
		require.False(t, decide(0, omissionsMax, omissionsWindow-omissionsMax), "the allowed rate")
	}
	require.False(t, decide(0, omissionsWindow, omissionsWindow), "a short outage")
	require.True(t, decide(0, 80, omissionsWindow))
	require.True(t, decide(-1, 0, 1))
	require.False(t, decide(1, 0, 1), "the next leader owes nothing")
	require.True(t, decide(1, 80, omissionsWindow))
	require.False(t, decide(1, 0, 300), "it has made up for them")
}
