package jolteon

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Each schedule makes two correct members decide differently once its guard is deleted. With the
// guard, the step marked "!" is impossible. Member 3 is Byzantine and leads every round, so two
// correct members complete a quorum. A step is "members rule [body]"; <1x3x> is the block of round
// 3 on that of round 1.
func TestKnownBugs(t *testing.T) {
	const timeOut = "01 TimerExpired; 01 AdvanceRoundTC; "
	for _, c := range []struct{ guard, schedule string }{
		// The fork of Fast-HotStuff that twins/fhsbug_test.go in relab/hotstuff aims at: two branches
		// take turns to get a QC that most members do not see in time.
		{"Commit/consecutive rounds", "01 RegisterProposal <1x>; " + timeOut + "01 RegisterProposal <2x>; " + timeOut +
			"01 RegisterProposal <1x3x>; 2 Lock <1x3x>; !2 Commit <1x3x>; " + timeOut +
			"01 RegisterProposal <2x4x>; 01 Lock <2x4x>; 01 OrderVote; 0 CommitOrdered <2x4x>"},
		// safe_to_order_vote in AIP-89.
		{"OrderVote/not timed out", "01 RegisterProposal <1x>; " + timeOut + "012 Lock <1x>; !01 OrderVote; 2 CommitOrdered <1x>; " +
			"01 RegisterProposal <2x>; 01 Lock <2x>; 01 OrderVote; 0 CommitOrdered <2x>"},
		// Case 2 of ShouldVote.
		{"RegisterProposal/justified by QC or TC", "01 RegisterProposal <1x>; 012 Lock <1x>; 01 OrderVote; 2 CommitOrdered <1x>; " +
			"!01 RegisterProposal <2x>; 01 Lock <2x>; 01 OrderVote; 0 CommitOrdered <2x>"},
		// A vote after the timeout, whose report of the highest QC is then too low.
		{"VoteBlock/not timed out", "01 RegisterProposal <1x>; " + timeOut + "01 TimerExpired; 01 RegisterProposal <1x2x>; " +
			"!2 Lock <1x2x>; 2 Commit <1x2x>; 01 AdvanceRoundTC; 01 RegisterProposal <3x>; 01 Lock <3x>; 01 OrderVote; 0 CommitOrdered <3x>"},
	} {
		t.Run(c.guard, func(t *testing.T) {
			step, err := playSchedule(t, c.schedule, c.guard)
			require.ErrorIs(t, err, assure.ErrDisagreement, step)
			step, err = playSchedule(t, c.schedule, "")
			require.ErrorIs(t, err, assure.ErrNoStep)
			require.Contains(t, step, "!")
		})
	}
}

// playSchedule returns the first step that fails. Only agreement and validity are checked.
func playSchedule(t *testing.T, schedule, without string) (string, error) {
	p := newProtocol(OrderVotes, always(3))
	spec := p.spec()
	spec.Invariant = nil
	spec.FaultyFacts = func(e host.Epoch, m host.Model[*state]) []rule.FaultyFacts {
		var proposals []rule.Fact[uint64, block]
		var timeouts []rule.Fact[uint64, uint64]
		for _, rounds := range [][]uint64{{1, 2}, {1, 3}, {2, 4}, {3}} {
			b := genesis(e)
			for _, round := range rounds {
				b = p.child(e, b, round, host.ModelBody(b.Body, round, 'x'))
				proposals = append(proposals, rule.Fact[uint64, block]{Author: 3, Slot: round, Value: b})
				timeouts = append(timeouts, rule.Fact[uint64, uint64]{Author: 3, Slot: round})
			}
		}
		return []rule.FaultyFacts{rule.MaySay("proposal", proposals...), rule.MaySay("timeout", timeouts...)}
	}
	script, err := assure.NewScript(spec, host.Model[*state]{Members: 4, Faulty: []rule.Peer{3}, Rounds: 5}, without)
	require.NoError(t, err)
	for step := range strings.SplitSeq(schedule, "; ") {
		words := strings.Fields(strings.TrimPrefix(step, "!"))
		for _, member := range words[0] {
			if err := script.Step("p"+string(member)+" "+words[1], words[2:]...); err != nil {
				return step, err
			}
		}
	}
	return "", nil
}

// Tail-forking (arXiv 2502.20692): every correct member votes for the block of round 1. The leader of
// round 2 ignores those votes, waits for the timeout and proposes a sibling. That works only if it
// alone has received the votes.
func TestTailForking(t *testing.T) {
	for variant, winner := range map[Variant]uint64{LeaderVotes: 2, BroadcastVotes: 1, OrderVotes: 1} {
		t.Run(variant.String(), func(t *testing.T) {
			runReplay(t, newProtocol(variant, byWeight), 4, func(r *replay) {
				correct := []rule.Peer{0, 1, 3}
				r.poll(correct...)
				r.flush(1, correct...)
				for _, m := range correct {
					require.True(t, r.hasSent(m, "vote", 1))
					inject(r, m, "timeout", 1, uint64(0), 2)
					inject(r, m, "proposal", 2, r.block(genesis(r.epoch), 2), 2)
				}
				r.run(8, correct...)
				for _, m := range correct {
					require.Equal(t, bodyOf(winner), r.decided[m][0].Bodies[0])
				}
			})
		})
	}
}
