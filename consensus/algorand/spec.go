package algorand

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of [Protocol]. It has two next steps, so that models
// stay small and simulations come to depend on fast recovery. Its networks are not sampled.
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	params := DefaultParams()
	params.NextSteps = 2
	const delaysPerTimeout = 100 // in package assure
	return host.Spec[*state]{
		SwitchInvariant: invariant,

		Protocol:    newProtocol(params).family(),
		Models:      models(),
		Invariant:   invariant,
		FaultyFacts: faultyFacts,
		Delays:      delaysPerTimeout/filterDivisor + 2,
		Listed: map[string]string{
			"WakeOnWork/idle in that round": "timing: late work would restart the timer",
			"WakeOnMessage/idle":            "timing: the timer would be restarted for ever",
			"WakeOnMessage/a message":       "economy: an idle network would make empty blocks",
			"Filtering/filter timeout":      "liveness: members would vote before they know the best proposal",
			"forget vote":                   "(liveness: votes are repeated after a restart; the step and the committable value keep the promises)",
			"Committable/staged":            "validity: needs a late verdict on another block; see TestOnlyTheStagedBlockIsCertified",
			"Recovery/timeout":              "liveness: a next vote is safe at any time",
		},
	}
}

func models() []host.Model[*state] {
	faulty := []rule.Peer{3}
	return []host.Model[*state]{
		{
			Name:    "one period without a deadline, an equivocating proposer, one correct member silent",
			Members: 4, Weights: []consensus.Weight{2, 2, 2, 2}, Faulty: faulty, Rounds: 1, Heights: 1, Bound: lastIsSilent,
			Omit: []string{"WakeOnMessage", "Recovery", "FastRecovery", "Proposals"},
		},
		{
			Name:    "one period with next votes, an equivocating proposer, a crash, one correct member silent",
			Members: 4, Faulty: faulty, Rounds: 1, Heights: 1, Crashes: 1, Bound: lastIsSilent,
			Omit: []string{"WakeOnMessage", "RelayFrozen", "NewPeriod", "FastRecovery", "Proposals"},
		},
		{
			Name:    "two periods of two members",
			Members: 2, Rounds: 1, Heights: 1, States: 500_000, Long: true,
			Omit: []string{"RelayFrozen", "FastRecovery", "WakeOnMessage"},
		},
		{
			Name:    "four periods, a Byzantine member, two crashes",
			Members: 4, Faulty: faulty, Rounds: 3, Heights: 1, Crashes: 2, Steps: 6_000,
		},
		{
			Name:    "three rounds of three periods, a Byzantine member, two crashes, a slow host",
			Members: 4, Faulty: faulty, Rounds: 2, Heights: 3, Crashes: 2, SlowHost: true, Steps: 6_000,
		},
		{
			Name:    "three periods, seven members, two Byzantine",
			Members: 7, Faulty: []rule.Peer{5, 6}, Rounds: 2, Heights: 1, Crashes: 2, Steps: 3_000, Long: true,
		},
	}
}

// lastIsSilent keeps the last correct member from voting. The others still make bundles with the
// Byzantine one.
func lastIsSilent(tx *rule.Tx, members []*state) bool {
	s := members[len(members)-1]
	return s.at(tx, s.step.Get(tx)) == slot{Round: 1} && s.staged.Get(tx).isBottom() && s.frozen.Get(tx).isBottom() && s.undecided(tx)
}

// faultyFacts gives a Byzantine member the best priority in each period of the first round, for two
// valid blocks and an invalid one. Votes need no list.
func faultyFacts(e host.Epoch, m host.Model[*state]) []rule.FaultyFacts {
	basis := firstSeeds(e).id()
	if e.Version > 0 {
		basis = newLottery(e, e.First).basis(firstSeeds(e))
	}
	var proposals []rule.Fact[slot, proposal]
	for period := range m.Rounds + 1 {
		for _, payload := range []byte{'x', 'y', host.InvalidPayload} {
			v := value{Proposer: m.Faulty[0], Period: period, Body: host.ModelBody(chain.Hash{}, period, payload), Basis: basis}
			proposals = append(proposals, rule.Fact[slot, proposal]{Author: v.Proposer, Slot: slot{1, period, propose}, Value: proposal{vote: vote{Value: v}}})
		}
	}
	return []rule.FaultyFacts{rule.MaySay("proposal", proposals...)}
}
