package inflight

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

var (
	members = []string{"a", "b", "c", "d"}
	limits  = Limits{Batch: 1000, Block: 400, Count: 1000}
)

func backlog(count, groups, size int) (pending []Candidate) {
	for i := range count {
		pending = append(pending, Candidate{ID: chain.HashOf(fmt.Append(nil, i)), Bytes: size, Group: fmt.Sprint(i % groups)})
	}
	return pending
}

// drain returns how many transactions each block orders. Of the first so many members, some only send empty
// batches. No member sees the batches of another in time.
func drain(t *testing.T, pending []Candidate, present, proposing int) (blocks []int) {
	planners := make([]Planner, proposing)
	for len(pending) > 0 {
		require.Less(t, len(blocks), 100)
		var ids []chain.Hash
		for self := range planners {
			for range 3 { // rounds
				for _, i := range planners[self].Plan(pending, members, self, limits) {
					ids = append(ids, pending[i].ID)
				}
			}
		}
		for self := range planners {
			for _, id := range ids {
				planners[self].Ordered(id)
			}
			planners[self].Decided(members, members[:present])
		}
		pending, blocks = slices.DeleteFunc(pending, func(c Candidate) bool { return slices.Contains(ids, c.ID) }), append(blocks, len(ids))
	}
	return blocks
}

func TestBlocksAreFilledWithoutRepetition(t *testing.T) {
	for _, groups := range []int{1, 3, 100} {
		for present := 3; present <= 4; present++ {
			blocks, sum := drain(t, backlog(4000, groups, 1), present, present), 0
			for _, count := range blocks {
				sum += count
			}
			require.Equal(t, 4000, sum, blocks)
			require.LessOrEqual(t, slices.Max(blocks), limits.Block+len(members), blocks)
			require.LessOrEqual(t, len(blocks), 11+(4-present)*absentBlocks, blocks)
		}
	}
}

func TestSubstituteReplacesACensor(t *testing.T) {
	require.Len(t, drain(t, backlog(20, 20, 1), 4, 3), graceBlocks+3)
}

func TestProposalsStopWhileNoneIsOrdered(t *testing.T) {
	var p Planner
	var counts []int
	pending := backlog(100, 1, 100)
	for range 5 {
		counts = append(counts, len(p.Plan(pending, members[:1], 0, limits)))
		p.Decided(members[:1], nil)
	}
	require.Equal(t, []int{4, 4, 4, 0, 0}, counts)
	p.Discarded()
	require.Equal(t, []int{0, 1, 2, 3}, p.Plan(pending, members[:1], 0, limits))
}

func TestGroupWaitsForAnotherMembersBatch(t *testing.T) {
	var p Planner
	pending := backlog(2, 1, 1)
	p.Seen(pending[0].ID)
	require.Empty(t, p.Plan(pending, members[:1], 0, limits))
	require.Len(t, p.Plan(pending[1:], members[:1], 0, limits), 1)
}

func TestOwnersAndSharesFollowWeight(t *testing.T) {
	l := limits
	l.Stakes = []Stake{{1, 0}, {6e8, 1000}, {1, 0}, {2e8, 1000}}
	picks := func(self int, pending []Candidate, present ...string) int {
		var p Planner
		for range absentBlocks {
			p.Decided(members, present)
		}
		return len(p.Plan(pending, members, self, l))
	}
	require.Equal(t, 300, picks(1, backlog(4000, 100, 1), members...))
	require.Equal(t, 100, picks(3, backlog(4000, 100, 1), members...))
	require.Zero(t, picks(0, backlog(200, 200, 1), members...))
	require.InDelta(t, 150, picks(1, backlog(200, 200, 1), members...), 20)
	require.Zero(t, picks(2, backlog(200, 200, 1), "a", "c", "d"), "a light member inherits nothing")
	require.Equal(t, 200, picks(3, backlog(200, 200, 1), "a", "c", "d"))

	l.Stakes[1].Batch, l.Stakes[3].Batch = 10, 10
	require.Equal(t, 1, picks(0, backlog(1, 1, 11), members...), "no owner has the room")
}
