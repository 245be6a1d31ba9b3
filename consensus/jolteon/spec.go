package jolteon

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of [Protocol].
func Spec() host.Spec[*State] { return OrderVotes.Spec() }

// Spec returns what package assure verifies of the variant.
//
//go:noinline
func (v Variant) Spec() host.Spec[*State] { return opaque.Spec[State](newProtocol(v, byWeight).spec()) }

func (p *protocol) spec() host.Spec[*state] {
	return host.Spec[*state]{
		SwitchInvariant: invariant,

		Protocol:    p.family(),
		Models:      models(),
		Invariant:   invariant,
		FaultyFacts: p.faultyFacts,
		Delays:      map[Variant]int{OrderVotes: 3, BroadcastVotes: 4, LeaderVotes: 5}[p.variant],
		Listed: map[string]string{
			"Init/after a start":              "timing: each decision would restart the timer",
			"WakeOnWork/idle in that round":   "timing: late work would restart the timer",
			"WakeOnTimeout/a timeout":         "economy: an idle network would make empty blocks",
			"TimerExpired/timer expired":      "liveness: a timeout is always safe",
			"AdvanceRoundTC/timed out":        "liveness: members that ignore an equivocator need this timeout",
			"WakeOnTimeout/idle":              "timing: the timer would be restarted for ever",
			"EnoughTimeouts/not a past round": "economy: a round that is over needs no timeout",
			"Learn/not committed":             "economy: decisions would be repeated",
			"ProposeBlock/awaited":            "liveness: a body for an earlier round would be refused; see TestLateAnswers",
			"VoteBlock/awaited":               "validity: needs a verdict that is a round late; see TestLateAnswers",
			"forget order vote":               "(a round has only one block to order)",
			"forget timeout":                  "(liveness: it is repeated after a restart; the highest timeout keeps its promise)",
		},
	}
}

// models has member r mod n lead round r. A QC takes a replica into the next round, so a model's last
// round has votes that only the invariant sees.
func models() []host.Model[*state] {
	certifies := func(round uint64) func(*rule.Tx, []*state) bool {
		return func(tx *rule.Tx, members []*state) bool {
			return len(members[0].votes.Quorums(tx, round, members[0].quorum)) > 0
		}
	}
	return []host.Model[*state]{
		{
			Name:    "one round, an equivocating leader, a crash, no timeouts",
			Members: 4, Weights: []consensus.Weight{2, 2, 2, 2}, Faulty: []rule.Peer{1}, Rounds: 1, Crashes: 1, Goal: certifies(1),
			Omit: []string{"TimerExpired", "EnoughTimeouts"},
		},
		{
			Name:    "two rounds, a Byzantine second leader, one correct member silent",
			Members: 4, Faulty: []rule.Peer{2}, Rounds: 2, Goal: certifies(2), Bound: lastIsSilent,
		},
		{
			Name:    "five rounds, a Byzantine second leader, two crashes, a slow host",
			Members: 4, Faulty: []rule.Peer{2}, Rounds: 5, Crashes: 2, SlowHost: true, Steps: 10_000,
		},
		{
			Name:    "six rounds, a Byzantine third leader, two crashes",
			Members: 4, Faulty: []rule.Peer{3}, Rounds: 6, Crashes: 2, Steps: 10_000,
		},
		{
			Name:    "five rounds, seven members, two Byzantine leaders in a row",
			Members: 7, Faulty: []rule.Peer{2, 3}, Rounds: 5, Crashes: 2, Steps: 5_000, Long: true,
		},
	}
}

// lastIsSilent keeps the last correct member in its first state. The others still make quorums with
// the Byzantine one.
func lastIsSilent(tx *rule.Tx, members []*state) bool {
	s := members[len(members)-1]
	return s.round.Get(tx) == 1 && s.timedOut.Get(tx) == 0 && s.candidate.Get(tx).Round == 0
}

// faultyFacts lets a Byzantine leader propose two valid payloads and an invalid one on any earlier
// block, and a block with an invented parent. Byzantine timeouts report any round. Votes need no list.
func (p *protocol) faultyFacts(e host.Epoch, m host.Model[*state]) []rule.FaultyFacts {
	var proposals []rule.Fact[uint64, block]
	var timeouts []rule.Fact[uint64, uint64]
	blocks, el, switched := []block{genesis(e)}, p.electionOf(e), e.Version > 0
	for round := uint64(1); round <= m.Rounds; round++ {
		for _, parent := range slices.Clone(blocks) {
			leader := el.leader(parent, round, switched)
			with := func(payload byte) block {
				return el.child(parent, round, host.ModelBody(parent.Body, round, payload), switched)
			}
			if !slices.Contains(m.Faulty, leader) {
				blocks = append(blocks, with('a'+byte(leader)))
				continue
			}
			blocks = append(blocks, with('x'), with('y'))
			for _, payload := range []byte{'x', 'y', host.InvalidPayload} {
				proposals = append(proposals, rule.Fact[uint64, block]{Author: leader, Slot: round, Value: with(payload)})
			}
		}
		for _, author := range m.Faulty {
			if author == p.schedule(e, round) {
				orphan := block{Round: round, ParentRound: round - 1, Height: 1, Body: host.ModelBody(chain.Hash{}, round, 'z')}
				proposals = append(proposals, rule.Fact[uint64, block]{Author: author, Slot: round, Value: orphan})
			}
			for high := range round {
				timeouts = append(timeouts, rule.Fact[uint64, uint64]{Author: author, Slot: round, Value: high})
			}
		}
	}
	return []rule.FaultyFacts{rule.MaySay("proposal", proposals...), rule.MaySay("timeout", timeouts...)}
}
