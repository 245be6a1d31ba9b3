package scenarios_test

import (
	"testing"

	"github.com/synodkit/synod/consensus/internal/wire"
)

func TestOnlyAGenuineAndNewLateFactShowsItsAuthor(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(0, 1, 2)
		n.reach(60, 1)
		heardAfter := func(f wire.Fact, blamed int) uint64 {
			n.receive(1, "stranger", f)
			n.Len(n.nodes[1].blamed, blamed)
			n.nodes[1].blamed = nil
			n.reach(int(n.status(1).Height)+5, 1)
			return n.status(1).Members[3].Heard
		}
		n.Zero(heardAfter(toyVote(3, 1), 0), "too old")

		forged := toyVote(2, 58)
		forged.Author = 3
		n.Zero(heardAfter(forged, 1))

		heard := heardAfter(toyVote(3, 59), 0)
		n.Greater(heard, uint64(60))
		n.Equal(heard, heardAfter(toyVote(3, 59), 0), "a replay")
		n.Equal(heard, heardAfter(toyVote(3, 58), 0), "an earlier one")
	})
}

func TestLateFactOfAMemberThatWasJustHeardIsNotVerified(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		n.start(0, 1, 2)
		n.reach(8, 1)
		before := n.status(1).Stats.Verified
		n.receive(1, "stranger", toyVote(3, 5), toyVote(3, 6))
		n.Equal(before+1, n.status(1).Stats.Verified)
	})
}
