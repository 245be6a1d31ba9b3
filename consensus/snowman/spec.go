package snowman

import (
	"slices"
	"unicode"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of [Protocol].
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	return host.Spec[*state]{
		SwitchInvariant: invariant,

		Protocol:    family(Defaults()),
		Models:      models(),
		Invariant:   invariant,
		FaultyFacts: faultyFacts,
		PollBytes:   512,
		Rates:       rates(),
		Listed: map[string]string{
			"progress in " + equivocating: singleDraws,
			"progress in " + twoMembers:   singleDraws,
			"progress in " + repair:       singleDraws,

			"Start/after a start":                   "liveness: each decision would abandon the open polls",
			"Bootstrapped/caught up with 2f+1":      "economy: a member that is behind would propose stale blocks",
			"AskFrontiers/due while bootstrapping":  "economy: it would ask without end",
			"Repoll/bootstrapped":                   "liveness: polls would take over the bootstrap's timer",
			"Repoll/a block is processing":          "economy: an idle network would poll",
			"Repoll/the last polls are over":        "liveness: no poll would get its answers",
			"RecordPoll/settled":                    "liveness: missing answers only fail a poll",
			"QueryFailed/a poll has timed out":      "liveness: responsive members would be benched",
			"OpenWindow/between windows":            "timing: the timer would be restarted for ever",
			"OpenWindow/a block is wanted":          "contention: after a pause all would propose at once",
			"NextWindow/timer expired":              "contention: all would propose at once",
			"Build/in its window":                   "contention: all would propose at once",
			"Issue/in its window, or a drawn rival": "fairness: the fastest proposer would always win, and light members would cause work",
			"Learn/not outdated":                    "economy: decisions would be repeated",
			"forget starts":                         "(probability: an answer from before the crash could count; see TestPreferenceSurvivesACrash)",
			"forget acceptance":                     "(needs two overruled heights and then a crash; see TestNothingIsSignedTwice)",
		},
	}
}

const (
	equivocating = "three heights, an equivocating proposer, two crashes"
	twoMembers   = "three heights, two members, two crashes, a slow host"
	repair       = "two members restart with a release that refuses their blocks"
	singleDraws  = "members that accept on a single draw can accept rival blocks, which halts the chain"
)

// models, but for the last, accept a block on a single draw. Sampling then fails all the time, which covers whatever a
// Byzantine member could achieve by its answers, and decisions must agree nevertheless.
func models() []host.Model[*state] {
	p := withThresholds(1, 1, 1, 1)
	p.Pipeline = 2
	reckless := family(p)
	return []host.Model[*state]{
		{
			Name:     "one member, one height, a crash",
			Protocol: reckless, Members: 1, Weights: []consensus.Weight{2}, Heights: 1, Crashes: 1, States: 500, Omit: []string{"OpenWindow", "QueryFailed"},
		},
		{
			Name:     equivocating,
			Protocol: reckless, Members: 4, Faulty: []rule.Peer{0}, Heights: 3, Crashes: 2, Once: true, Steps: 3000,
		},
		{
			Name:     twoMembers,
			Protocol: reckless, Members: 2, Heights: 3, Crashes: 2, Once: true, SlowHost: true, Steps: 3000,
		},
		{
			Name:     repair,
			Protocol: repaired(p), Members: 2, Heights: 1, Crashes: 2, Once: true, SlowHost: true, Steps: 3000,
		},
		{
			Name:     "one member replaces a proposal that its next release refuses",
			Protocol: repaired(p), Members: 1, Weights: []consensus.Weight{2}, Heights: 1, Crashes: 1, States: 5000, Omit: []string{"OpenWindow", "QueryFailed"},
			Moves: []rule.Rule[[]*state]{lateBuild()},
			Goal: func(tx *rule.Tx, members []*state) bool {
				return slices.ContainsFunc(members, func(s *state) bool { return s.hasReplacedProposal(tx) })
			},
		},
		{
			Name:    "the default parameters, four correct members, two crashes",
			Members: 4, Heights: 2, Crashes: 2, Once: true, Steps: 300,
			Goal: func(tx *rule.Tx, members []*state) bool { return len(members[0].branches.Get(tx).blocks) > 0 },
		},
	}
}

// repaired returns the rules with an application that, when asked again, refuses the first blocks that were
// built before a restart. Their payloads are in lower case: see host.ModelBody.
func repaired(p Parameters) host.Protocol {
	f := family(p)
	table := f.Table
	judge := ruleDeliver(func(tx *rule.Tx, s *state, m host.Validated) {
		if s.starts.Get(tx) > 1 && unicode.IsLower(rune(m.Body[1])) {
			refuse(tx, s, m)
		} else {
			deliver(tx, s, m)
		}
	})
	f.Table = func(e host.Epoch) rule.Table[*state] {
		t := table(e)
		t.Rules[slices.IndexFunc(t.Rules, func(r rule.Rule[*state]) bool { return r.Name() == judge.Name() })] = judge
		return t
	}
	return f
}

// lateBuild has the host answer a Build whose parent has been dropped meanwhile. Walks rarely get there.
func lateBuild() rule.Rule[[]*state] {
	return rule.Upon("late Built",
		func(tx *rule.Tx, members []*state) bool {
			return tx.Given("the proposal was replaced", members[0].hasReplacedProposal(tx))
		},
		func(tx *rule.Tx, _ []*state) {
			const token = 35 // of no current Build
			dropped := host.ModelBody(chain.Hash{}, 1, 'a')
			tx.Inject(0, 0, host.Built{Token: token, Height: 2, Body: host.ModelBody(dropped, token, 'A')})
		})
}

// hasReplacedProposal reports whether a member prefers a first block of its own that it has not signed.
func (s *state) hasReplacedProposal(tx *rule.Tx) bool {
	own, used := s.proposals.Own(tx, proposalSlot{Height: 1, ParentDecided: true})
	head := s.branches.Get(tx).head()
	return used && head.ID[1] == 'A'+byte(s.epoch.Self) && head.ID[1] != own.ID[1]
}

// faultyFacts lets a Byzantine member propose rival and invalid blocks, and one with a false parent.
// Acceptances need no list.
func faultyFacts(_ host.Epoch, m host.Model[*state]) []rule.FaultyFacts {
	child := func(parent block, payload byte) block {
		return block{parent.Height + 1, host.ModelBody(parent.ID, 0, payload), parent.ID}
	}
	x, y := child(block{}, 'x'), child(block{}, 'y')
	misplaced := block{1, child(y, 'y').ID, chain.Hash{}}
	var proposals []rule.Fact[proposalSlot, block]
	for _, author := range m.Faulty {
		for i, b := range []block{x, y, child(block{}, host.InvalidPayload), misplaced, child(x, 'x'), child(y, 'y')} {
			proposals = append(proposals, rule.Fact[proposalSlot, block]{Author: author, Slot: proposalSlot{b.Height, i%2 == 0}, Value: b})
		}
	}
	return []rule.FaultyFacts{rule.MaySay("proposal", proposals...)}
}
