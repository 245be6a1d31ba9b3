package mysticeti

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/dag"
	"github.com/synodkit/synod/consensus/internal/dagtest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/long"
)

// jumpAttack returns the number of decisions among seven correct and three Byzantine members. In each
// round one correct member, never the leader, is slow enough to see the next round complete without it.
// The Byzantine members give the leader only the one vote that it lacks if all correct members vote.
func jumpAttack(t *testing.T, s dag.Shape) int {
	var correct []*dagtest.Replica
	for i := range 7 {
		correct = append(correct, dagtest.Start(t, family(s), dagtest.Epoch(t, 10, i)))
	}
	rounds := map[uint64][]dag.Ref{}
	broadcast := func(h dag.Signed) {
		require.NoError(t, dag.CheckHeader(dagtest.Epoch(t, 10, 0), h))
		rounds[h.Slot] = append(rounds[h.Slot], dag.RefOf(h))
		for _, r := range correct {
			r.Receive(h)
		}
	}
	slow := func(round uint64) int { return int(round+3) % 7 }
	for round := uint64(1); round <= 8; round++ {
		for i, r := range correct {
			if i != slow(round) && (i != slow(round-1) || round == 1) {
				h, _ := r.Propose()
				broadcast(h)
			}
		}
		all := rounds[round-1]
		others := slices.DeleteFunc(slices.Clone(all), func(r dag.Ref) bool { return uint64(r.Author) == round-1 })
		broadcast(dagtest.Header(round, 'h', all))
		broadcast(dagtest.Header(round, 'i', others))
		broadcast(dagtest.Header(round, 'j', others))
		late := correct[slow(round-1)]
		for round > 1 && late.Round <= round {
			h, _ := late.Propose()
			broadcast(h)
		}
	}
	return len(correct[0].Decided)
}

// If members jump rounds freely, nothing need ever commit (IEEE S&P 2026, Zenodo 17345693). The
// schedule is our own.
func TestFreeRoundJumpsStopCommits(t *testing.T) {
	s := shape(1)
	require.GreaterOrEqual(t, jumpAttack(t, s), 5)
	s.Jump = 1000
	require.Less(t, jumpAttack(t, s), 2, "only the leader before the first jump may commit")
}

// Sui halted in January 2026, reportedly because commits differed around garbage collection. Here a's
// blocks come into the order only after the first of them have passed the horizon.
func TestOrderDoesNotDependOnPruning(t *testing.T) {
	var whole dag.Graph
	for _, h := range dagtest.Parse("abcd; a bcd:bcd; a bcd:bcd; a bcd:bcd; a bcd:bcd; abcd") {
		whole = whole.With(dag.NewVertex(h))
	}
	const depth = 2
	before, _ := dag.Commit{Ordered: make([]uint64, 4)}.Next(dag.Committee{}, whole, []dag.Ref{whole.Round(5)[1].Ref}, depth)
	pruned := whole.After(before)
	order := func(g dag.Graph) []chain.Hash {
		_, batches := before.Next(dag.Committee{}, g, []dag.Ref{whole.Round(6)[2].Ref}, depth)
		return batches
	}
	require.Equal(t, dagtest.Batch("3a"), order(whole)[0])
	require.Equal(t, order(whole), order(pruned))
	before.Horizon = 0
	require.NotEqual(t, order(whole), order(pruned), "without the horizon, what a replica holds decides")
}

// The batch carries the round in its token, and nobody would accept it in a later header.
func TestRoundWaitsForItsBatch(t *testing.T) {
	a := dagtest.Start(t, family(shape(defaultLeaders)), dagtest.Epoch(t, 4, 0))
	for _, h := range dagtest.Parse("bcd; bcd") {
		a.Receive(h)
	}
	h, _ := a.Propose()
	require.EqualValues(t, 1, h.Slot)
}

func TestOldDecisionIsIgnored(t *testing.T) {
	headers := dagtest.Parse("abcd" + dagtest.Full(5))
	r := observe(t, shape(1), headers)
	r.Receive(host.Learned{Decide: r.Decided[0]})
	require.Equal(t, "1b | 2c | 3d | 4a", r.Leaders())
}

// Only b certifies the first leader, which is then skipped.
func TestWastedEarlyVoteIsReplaced(t *testing.T) {
	headers := dagtest.Parse("abcd; abc d:acd; b acd:acd; acd:acd; acd; acd")
	b := dagtest.Start(t, WithLeaders(1), dagtest.Epoch(t, 4, 1))
	for _, h := range headers {
		b.Receive(h)
	}
	var rounds []uint64
	for _, m := range b.Sent {
		rounds = append(rounds, m.Body.(rule.Fact[dag.CommitVote, struct{}]).Slot.Round)
	}
	require.Equal(t, "2c | 3d | 4a", b.Leaders())
	require.Equal(t, []uint64{1, 2, 3, 4}, rounds)
}

// A commit that never happens must stay short of a quorum, even with the vote of the equivocator d.
func TestOnlyRealCommitsCanBeCertified(t *testing.T) {
	wasted := 0
	for seed := range long.Seeds(6, 2000) {
		correct := asynchronousRun(t, rand.New(rand.NewPCG(seed, 0)), int(seed%4))
		votes, decided, last := map[dag.CommitVote]int{}, map[chain.Hash]bool{}, uint64(0)
		for _, r := range correct {
			common := min(len(r.Decided), len(correct[0].Decided))
			for i, d := range r.Decided {
				require.True(t, i >= common || slices.Equal(d.Proof, correct[0].Decided[i].Proof), "seed %d", seed)
				c, err := dag.New(shape(2)).CommitOf(d)
				require.NoError(t, err)
				decided[chain.HashOf(d.Proof)], last = true, max(last, c.Round)
			}
			for _, m := range r.Sent {
				if vote, ok := m.Body.(rule.Fact[dag.CommitVote, struct{}]); ok {
					votes[vote.Slot]++
				}
			}
		}
		for vote, count := range votes {
			if vote.Round <= last && !decided[vote.Digest] {
				wasted++
				require.Equal(t, 1, count, "seed %d, round %d", seed, vote.Round)
			}
		}
	}
	t.Logf("%d early votes were wasted", wasted)
}

// asynchronousRun returns the members a, b and c after a run in which headers arrive in any order. So
// many of them have switched to version 1.
func asynchronousRun(t *testing.T, random *rand.Rand, switched int) (correct []*dagtest.Replica) {
	for i := range 3 {
		e := dagtest.Epoch(t, 4, i)
		if i < switched {
			e.Version = 1
		}
		correct = append(correct, dagtest.Start(t, family(shape(defaultLeaders)), e))
	}
	var queues [3][]dag.Signed
	for step := range uint64(400) {
		i := random.IntN(3)
		correct[i].Tick = 1 + step/50
		if q := queues[i]; len(q) > 0 {
			k := random.IntN(len(q))
			correct[i].Receive(q[k])
			for by := range rule.Peer(4) {
				correct[i].Receive(echo{Author: by, Slot: dag.RefOf(q[k])})
			}
			queues[i] = slices.Delete(q, k, k+1)
		}
		if h, ok := correct[i].Propose(); ok {
			twin := dagtest.Header(h.Slot, 'd', dag.NewVertex(h).Parents)
			for to := range queues {
				queues[to] = append(queues[to], h, twin)
			}
		}
	}
	return correct
}
