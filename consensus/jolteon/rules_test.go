package jolteon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

func eachVariant(t *testing.T, test func(*testing.T, Variant)) {
	for _, v := range []Variant{OrderVotes, BroadcastVotes, LeaderVotes} {
		t.Run(v.String(), func(t *testing.T) { test(t, v) })
	}
}

func (r *replay) slots(member rule.Peer) (n int) {
	r.inspect(member, func(tx *rule.Tx, s *state) {
		n = len(s.proposals.Slots(tx)) + len(s.votes.Slots(tx)) + len(s.orderVotes.Slots(tx)) + len(s.timeouts.Slots(tx))
	})
	return n
}

func TestMemoryIsFlat(t *testing.T) {
	eachVariant(t, func(t *testing.T, v Variant) {
		runReplay(t, newProtocol(v, byWeight), 4, func(r *replay) {
			for last := uint64(10); last <= 500; last += 10 {
				r.run(last, 0, 1, 2)
				require.LessOrEqual(t, r.slots(0), 10, "round %d", last)
			}
			require.Greater(t, len(r.decided[0]), 450)
		})
	})
}

func TestFailedRoundsAreForgottenAndCanBeSkipped(t *testing.T) {
	runReplay(t, newProtocol(OrderVotes, always(6)), 7, func(r *replay) {
		r.run(100, 0, 1, 2, 3, 4)
		require.LessOrEqual(t, r.slots(0), 2)
		for from := range rule.Peer(4) {
			require.Equal(t, from < 3, r.position(5).round == 1, "after %d timeouts", from)
			r.deliver(from, 5, "timeout", 100)
		}
		require.EqualValues(t, 101, r.position(5).round)
	})
}

func TestTimeoutWithUnknownQCDoesNotCount(t *testing.T) {
	runReplay(t, newProtocol(OrderVotes, byWeight), 4, func(r *replay) {
		inject(r, 0, "timeout", 3, uint64(0), 1)
		inject(r, 0, "timeout", 3, uint64(2), 3)
		require.EqualValues(t, 3, r.position(0).round)
		inject(r, 0, "timeout", 3, uint64(0), 2)
		require.True(t, r.hasSent(0, "proposal", 4))
	})
}

func TestOnlyACommitResetsTheBackoff(t *testing.T) {
	runReplay(t, newProtocol(BroadcastVotes, always(1)), 4, func(r *replay) {
		timesOutAfter := func(round uint64, d time.Duration) {
			r.sleepFor(d - 1)
			require.Less(t, r.position(0).voted, round)
			require.False(t, r.hasSent(0, "timeout", round))
			r.sleepFor(1)
			r.poll(0)
			require.True(t, r.hasSent(0, "timeout", round))
		}
		r.certify(2, 4, 6)
		timesOutAfter(7, 5*time.Second)
		r.certify(2, 4, 6, 7)
		timesOutAfter(8, time.Second)
	})
}

func TestWorkOnOneFollowerWakesTheOthers(t *testing.T) {
	for v, rounds := range map[Variant]uint64{OrderVotes: 2, BroadcastVotes: 3} {
		runReplay(t, newProtocol(v, byWeight), 7, func(r *replay) {
			live := []rule.Peer{0, 1, 2, 3, 4} // a bare quorum
			r.idle = true
			r.poll(live...)
			r.expire(live...)
			require.Empty(t, r.sent)

			r.post(0, host.Work{View: chainrules.Position(1)})
			for range 5 {
				r.expire(live...)
				r.flush(100, live...)
			}
			require.NotEmpty(t, r.decided[0])
			require.Equal(t, []uint64{rounds, rounds + 1}, []uint64{r.position(0).voted, r.position(0).round}, "idle again")
		})
	}
}

func TestMalformedChildGetsNoVote(t *testing.T) {
	for name, change := range map[string]func(*block){
		"":           func(*block) {},
		"height":     func(b *block) { b.Height-- },
		"parent":     func(b *block) { b.Parent[0]++ },
		"exclusions": func(b *block) { b.Excluded = "\x03" },
	} {
		runReplay(t, newProtocol(OrderVotes, byWeight), 4, func(r *replay) {
			b := r.block(r.certify(1), 2)
			change(&b)
			inject(r, 0, "proposal", 2, b, 2)
			require.Equal(t, name == "", r.hasSent(0, "vote", 2), name)
		})
	}
}

func TestVoteWaitsForAncestors(t *testing.T) {
	runReplay(t, newProtocol(OrderVotes, byWeight), 4, func(r *replay) {
		second := r.block(r.block(genesis(r.epoch), 1), 2)
		inject(r, 0, "vote", 2, second, 1, 2, 3)
		inject(r, 0, "proposal", 3, r.block(second, 3), 3)
		require.Equal(t, position{0, 3, 2, 0}, r.position(0))
		r.certify(1)
		require.Equal(t, position{3, 3, 2, 1}, r.position(0))
	})
}

func TestLateAnswers(t *testing.T) {
	runReplay(t, newProtocol(LeaderVotes, always(0)), 4, func(r *replay) {
		r.stalled = true
		r.certify(1)
		r.post(0, host.Built{Token: 1, Body: bodyOf(1)})
		require.False(t, r.hasSent(0, "proposal", 2))
		r.post(0, host.Built{Token: 2, Body: bodyOf(2)})
		r.post(0, host.Validated{Token: 1, Body: bodyOf(2), Valid: true})
		require.Zero(t, r.position(0).voted)
		r.post(0, host.Validated{Token: 2, Body: bodyOf(2), Valid: true})
		require.EqualValues(t, 2, r.position(0).voted)
	})
}
