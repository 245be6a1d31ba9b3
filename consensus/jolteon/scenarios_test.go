package jolteon

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
)

// The traces of input-output-hk/formal-jolteon at e8254cf, src/Jolteon/Traces. They have three
// members, quorums of two and a fixed leader, L. The expected positions are their final states, with
// two differences: the rules run to completion, so L has already voted for a block that it can
// propose; and a timeout sets r-vote to its own round, not the next.
func TestFormalTraces(t *testing.T) {
	const L, A, B = 0, 1, 2
	propose := func(r *replay, round uint64, to rule.Peer) {
		if round > 1 {
			r.deliver(L, to, "vote", round-1) // the attached QC
		}
		r.deliver(L, to, "proposal", round)
	}
	traces := map[string]struct {
		after string
		steps func(r *replay)
		want  [3]position
	}{
		"Trace00": {"", func(r *replay) {
			propose(r, 1, A)
			r.deliver(A, L, "vote", 1)
			propose(r, 2, A)
		}, [3]position{{2, 2, 1, 0}, {2, 2, 1, 0}, {0, 1, 0, 0}}},
		"Trace00b": {"", func(r *replay) {
			r.expire(A)
			r.deliver(A, B, "timeout", 1)
		}, [3]position{{1, 1, 0, 0}, {1, 1, 0, 0}, {0, 1, 0, 0}}},
		"Trace01": {"Trace00", func(r *replay) {
			propose(r, 1, B)
			propose(r, 2, B)
			r.deliver(A, L, "vote", 2)
		}, [3]position{{3, 3, 2, 1}, {2, 2, 1, 0}, {2, 2, 1, 0}}},
		"Trace01b": {"Trace00", func(r *replay) {
			propose(r, 1, B)
			r.deliver(A, L, "vote", 2)
			r.expire(B)
			propose(r, 2, B)
			require.True(r.t, r.hasSent(B, "vote", 2), "unlike in the trace, B's timeout of round 1 leaves round 2 open")
		}, [3]position{{3, 3, 2, 1}, {2, 2, 1, 0}, {2, 2, 1, 0}}},
		"Trace02": {"Trace01", func(r *replay) {
			propose(r, 3, B)
			r.deliver(B, L, "vote", 2)
			propose(r, 3, A)
		}, [3]position{{3, 3, 2, 1}, {3, 3, 2, 1}, {3, 3, 2, 1}}},
		"Trace03": {"Trace02", func(r *replay) {
			r.expire(L)
			r.deliver(L, A, "timeout", 3)
			r.deliver(L, B, "timeout", 3)
			r.expire(B)
			r.deliver(B, L, "timeout", 3)
		}, [3]position{{4, 4, 2, 1}, {3, 3, 2, 1}, {3, 4, 2, 1}}},
		"Trace04": {"Trace03", func(r *replay) {
			r.expire(A)
			r.deliver(B, A, "timeout", 3)
			r.deliver(L, A, "proposal", 4)
		}, [3]position{{4, 4, 2, 1}, {4, 4, 2, 1}, {3, 4, 2, 1}}},
		"LockFuture": {"Trace00", func(r *replay) {
			r.deliver(A, L, "vote", 2)
			propose(r, 1, B)
			r.deliver(L, B, "proposal", 3)
			require.Equal(r.t, position{1, 1, 0, 0}, r.position(B), "block 3 does not connect")
			r.deliver(L, B, "vote", 1)
		}, [3]position{{3, 3, 2, 1}, {2, 2, 1, 0}, {1, 2, 1, 0}}},
	}
	var play func(r *replay, name string)
	play = func(r *replay, name string) {
		if trace, ok := traces[name]; ok {
			play(r, trace.after)
			trace.steps(r)
		}
	}
	for name, trace := range traces {
		t.Run(name, func(t *testing.T) {
			runReplay(t, newProtocol(LeaderVotes, always(L)), 3, func(r *replay) {
				for m := range rule.Peer(3) {
					r.inspect(m, func(_ *rule.Tx, s *state) { s.quorum, s.third = 2, 2 })
				}
				play(r, name)
				require.Equal(t, trace.want, [3]position{r.position(L), r.position(A), r.position(B)})
			})
		})
	}
}

// Admission cannot know who leads after a QC, so it lets any member's proposal pass.
func TestOnlyTheLeadersBodyIsFetched(t *testing.T) {
	e := ruletest.Epoch(0, 1, 1, 1, 1)
	c := ruletest.Config(e)
	c.Versions.Floor = 1
	require.NoError(t, ruletest.RunSolo(Protocol(), c, func(s *ruletest.Solo) {
		s.Wait(time.Millisecond)
		leader := s.Status().Leader
		require.Positive(t, leader)
		for round := uint64(3); round > 0; round-- {
			for author := 1; author < 4; author++ {
				body := ruletest.Body(1, chain.Hash{}, fmt.Sprint(round, author))
				b := block{Round: round, Height: 1, ParentRound: round - 1, Parent: genesis(e).ID(), Body: chain.HashOf(body), Excluded: lastingTag}
				fact := ruletest.Fact(0, author, round, b)
				s.Receive("peer", fact)
				require.True(t, s.Relays(fact))
				require.Equal(t, round == 1 && author == leader, s.Offer(body), "member %d in round %d", author, round)
			}
		}
	}))
}

// certify gives member 0 the QCs of a chain with these rounds, and returns its last block.
func (r *replay) certify(rounds ...uint64) block {
	b := genesis(r.epoch)
	for _, round := range rounds {
		b = r.block(b, round)
		inject(r, 0, "vote", round, b, 1, 2, 3)
	}
	return b
}

// The cases of test_2chain_rules in aptos-labs/aptos-core at 10609f1, under
// consensus/safety-rules/src/tests/suite.rs. Each has a new replica, because the blocks could not all
// be certified in one run. Aptos tests the voting rule without the pacemaker, so the replica is put
// into the proposal's round, and its TC is in place without a rule having seen it.
func TestAptosVotingRules(t *testing.T) {
	for _, c := range []struct {
		name          string
		ancestors     []uint64
		round         uint64
		tc, tcHigh    uint64
		vote, commits bool
	}{
		{"a1: follows its QC", nil, 1, 0, 0, true, true},
		{"b1: TC of another round", nil, 2, 3, 0, false, false},
		{"b2: gap without a TC", []uint64{1}, 3, 0, 0, false, false},
		{"a2: QC equals the TC's", []uint64{2}, 4, 3, 2, true, false},
		{"b3: QC below the TC's", []uint64{1, 3}, 5, 4, 4, false, false},
		{"a3: gap without a TC", []uint64{2, 4}, 6, 0, 0, false, false},
		{"a4: follows its QC, with a TC", []uint64{2, 4, 6}, 7, 7, 4, true, true},
		{"a5: QC above the TC's", []uint64{2, 4, 6}, 8, 7, 5, true, false},
		{"a6: follows its QC, with an old TC", []uint64{2, 4, 6, 8}, 9, 7, 5, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			runReplay(t, newProtocol(BroadcastVotes, always(1)), 4, func(r *replay) {
				parent := r.certify(c.ancestors...)
				r.inspect(0, func(tx *rule.Tx, s *state) {
					s.third = 5 // EnoughTimeouts never fires
					s.advance(tx, c.round)
				})
				if c.tc > 0 {
					inject(r, 0, "timeout", c.tc, c.tcHigh, 1, 2, 3)
				}
				b := r.block(parent, c.round)
				inject(r, 0, "proposal", c.round, b, 1)
				require.Equal(t, c.vote, r.hasSent(0, "vote", c.round))
				require.Equal(t, parent.Round, r.position(0).high)
				if c.vote {
					inject(r, 0, "vote", c.round, b, 1, 2)
					require.Equal(t, c.commits, r.position(0).height == parent.Height)
				}
			})
		})
	}
}

// The cases of test_2chain_timeout in the same file. Where Aptos refuses to sign a timeout, these
// rules must not produce it. The case of a wrong epoch is in TestProofs.
func TestAptosTimeoutRules(t *testing.T) {
	runReplay(t, newProtocol(BroadcastVotes, always(1)), 4, func(r *replay) {
		expect := func(why string, want ...[2]uint64) {
			r.expire(0)
			var got [][2]uint64
			for _, f := range r.sent {
				if timeout, ok := f.Body.(rule.Fact[uint64, uint64]); ok {
					got = append(got, [2]uint64{timeout.Slot, timeout.Value})
				}
			}
			require.Equal(t, want, got, why)
			r.sent = nil
		}
		r.poll(0)
		expect("round 1 follows the genesis", [2]uint64{1, 0})
		expect("round 2 needs a certificate")
		inject(r, 0, "timeout", 1, uint64(0), 1, 2)
		expect("round 2 follows a TC", [2]uint64{2, 0})
		inject(r, 0, "timeout", 1, uint64(0), 3)
		expect("round 1 is over")

		inject(r, 0, "proposal", 3, r.block(r.certify(1, 2), 3), 1)
		require.True(t, r.hasSent(0, "vote", 3))
		inject(r, 0, "timeout", 2, uint64(0), 1, 2, 3)
		expect("a TC of round 2 does not open round 4", [2]uint64{3, 2})
		inject(r, 0, "timeout", 3, uint64(0), 1, 2, 3)
		expect("the QC is no lower than the one voted on", [2]uint64{4, 2})

		require.Error(t, checkTimeout(r.epoch, rule.Fact[uint64, uint64]{Slot: 1, Value: 2}))
	})
}
