package inflight

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestRoundsInWhichATransactionIsProposed(t *testing.T) {
	for name, c := range map[string]struct {
		rank uint
		each func(*Tracker, chain.Hash)
		want []int
	}{
		"the owner repeats a dropped batch":  {0, nil, []int{1, 8}},
		"the first substitute":               {1, nil, []int{3, 10}},
		"the hundredth substitute":           {100, nil, []int{9}},
		"a censor shows it in every round":   {1, (*Tracker).Seen, []int{8}},
		"ordered, and left out of the block": {100, (*Tracker).Ordered, []int{9, 10}},
	} {
		var tracker Tracker
		var got []int
		for round := 1; round <= 10; round++ {
			if len(tracker.Pick([]Candidate{{Rank: c.rank}}, 1)) > 0 {
				got = append(got, round)
			}
			if c.each != nil {
				c.each(&tracker, chain.Hash{})
			}
		}
		require.Equal(t, c.want, got, name)
	}
}

func TestGroupsStayInOrder(t *testing.T) {
	var tracker Tracker
	pending := []Candidate{{chain.Hash{0}, 1, "a", 0, false, 0}, {chain.Hash{1}, 5, "a", 0, false, 0}, {chain.Hash{2}, 1, "a", 0, false, 0}, {chain.Hash{3}, 1, "b", 0, false, 0}}
	require.Equal(t, []int{0, 3}, tracker.Pick(pending, 5))
	require.Equal(t, []int{1, 2}, tracker.Pick(pending, 10))
	tracker.Ordered(pending[0].ID)
	require.Equal(t, []int{0, 1, 2}, tracker.Pick(pending, 10), "its successors in flight will fail too")
	for range flightSteps + 1 {
		require.Empty(t, tracker.Pick(nil, 10))
	}
	require.Empty(t, tracker.known)
}
