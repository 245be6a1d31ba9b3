package grandpa

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies: the voting rules of [Protocol], with each round's primary
// in place of a block producer. A Byzantine primary makes the forks.
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	return host.Spec[*state]{
		Protocol:    newProtocol(true).family(),
		Models:      models(),
		Invariant:   invariant,
		Lemmas:      lemmas,
		FaultyFacts: faultyFacts,
		Delays:      3,
		Listed: map[string]string{
			"Initiate/after a start":               "memory: old precommits would never be released",
			"Work/idle":                            "timing: late work would restart the timers",
			"Wake/idle":                            "timing: the timers would be restarted for ever",
			"Wake/a block or a vote":               "economy: rounds would go on without blocks",
			"Prevote/due":                          "liveness: an early prevote is safe",
			"Precommit/due":                        "liveness: an early precommit is safe",
			"Precommit/previous round completable": "safety after a restart: see TestNoPrecommitBelowTheEstimate",
			"Precommit/extends the estimate":       "safety: see TestNoPrecommitBelowTheEstimate",
			"NextRound/completable":                "liveness: the voter could not vote in the next round",
			"CatchUp/completable":                  "liveness: the voter could not vote in the next round",
			"Finalize/precommits kept":             "liveness: see TestNoDecisionCitesForgottenPrecommits",
			"Built/awaited":                        "validity: needs a block that is built after the primary's next turn has begun",
			"Adopt/awaited":                        "validity: see TestLateVerdictAdoptsNothing",
			"Learn/not final":                      "economy: decisions would be repeated",
			"forget hint":                          "(a second hint would be evidence against a correct voter, but changes no vote's safety)",
		},
	}
}

// models has voter r mod n as the primary of round r.
func models() []host.Model[*state] {
	return []host.Model[*state]{
		{
			Name:    "one round, two voters, a crash",
			Members: 2, Weights: []consensus.Weight{2, 2}, Rounds: 1, Heights: 1, Crashes: 1,
		},
		{
			Name:    "two rounds, one voter, a crash",
			Members: 1, Rounds: 2, Heights: 1, Crashes: 1,
		},
		{
			Name:    "four rounds, a Byzantine first primary, two crashes",
			Members: 4, Faulty: []rule.Peer{1}, Rounds: 4, Crashes: 2, Steps: 5_000,
		},
		{
			Name:    "four rounds, a Byzantine second primary, two crashes, a slow host",
			Members: 4, Faulty: []rule.Peer{2}, Rounds: 4, Crashes: 2, SlowHost: true, Steps: 5_000,
		},
		{
			Name:    "four rounds, seven voters, two Byzantine primaries in a row",
			Members: 7, Faulty: []rule.Peer{1, 2}, Rounds: 4, Crashes: 2, Steps: 5_000, Long: true,
		},
	}
}

// faultyFacts lets a Byzantine primary suggest two rival chains and an invalid block. Byzantine voters
// vote for no block, for one of those chains, or for both, which counts for every block.
func faultyFacts(e host.Epoch, m host.Model[*state]) []rule.FaultyFacts {
	first := func(payload byte) chain.Hash { return host.ModelBody(chain.Hash{}, 1, payload) }
	long := branch{Path: pathOf(first('x'), host.ModelBody(first('x'), 1, 'x'))}
	var votes, proposals []message
	for round := uint64(1); round <= m.Rounds; round++ {
		for _, voter := range m.Faulty {
			votes = append(votes, message{Author: voter, Slot: round}, message{Author: voter, Slot: round, Value: long})
		}
		if author := primary(e, round); slices.Contains(m.Faulty, author) {
			for _, b := range []branch{long, {Path: pathOf(first('y'))}, {Path: pathOf(first(host.InvalidPayload))}} {
				proposals = append(proposals, message{Author: author, Slot: round, Value: b})
			}
		}
	}
	return []rule.FaultyFacts{
		rule.MaySay("prevote", votes...), rule.MaySay("precommit", votes...),
		rule.MaySay("hint", proposals...), rule.MaySay("suggestion", proposals...),
	}
}

// invariant is the induction step of GRANDPA's safety: once a round's precommits can finalize a block,
// with the help of all Byzantine voters, every correct vote of a later round includes that block.
func invariant(tx *rule.Tx, voters []*state) error {
	var last uint64
	for _, s := range voters {
		last = max(last, s.round.Get(tx))
	}
	for round := uint64(1); round < last; round++ {
		for _, b := range finalizable(tx, voters, round) {
			for _, s := range voters {
				for later := round + 1; later <= last; later++ {
					for _, votes := range []*pool{s.prevotes, s.precommits} {
						vote, voted := votes.Own(tx, later)
						if body, _ := vote.at(b.Height); voted && vote.After < b.Height && body != b.Body {
							return fmt.Errorf("%v votes for %v in round %d, but round %d can finalize %v", s.epoch.Self, vote, later, round, b.Body)
						}
					}
				}
			}
		}
	}
	return nil
}

// finalizable returns the blocks that lack only Byzantine precommits for a quorum.
func finalizable(tx *rule.Tx, voters []*state, round uint64) (blocks []finalBlock) {
	weight := func(s *state) uint64 { return uint64(s.epoch.Members.At(int(s.epoch.Self)).Weight) }
	support, byzantine := map[finalBlock]uint64{}, uint64(voters[0].epoch.Members.Total())
	for _, s := range voters {
		byzantine -= weight(s)
	}
	for _, s := range voters {
		vote, _ := s.precommits.Own(tx, round)
		for height := vote.After + 1; height <= vote.height(); height++ {
			body, _ := vote.at(height)
			b := finalBlock{height, round, body}
			if support[b] += weight(s); support[b]+byzantine >= paperQuorum(s) && !slices.Contains(blocks, b) {
				blocks = append(blocks, b)
			}
		}
	}
	return blocks
}

// lemmas requires that a voter leaves a round only after a quorum has precommitted in it.
func lemmas(tx *rule.Tx, voters []*state) error {
	for _, s := range voters {
		if left := s.round.Get(tx) - 1; left > 0 && s.precommits.WeightAny(tx, left) < paperQuorum(s) {
			return fmt.Errorf("%v has left round %d, which has no quorum of precommits", s.epoch.Self, left)
		}
	}
	return nil
}

// paperQuorum is more than two thirds of the weight. Invariants share no threshold or predicate with
// the rules, so that a mistake in one cannot hide itself.
func paperQuorum(s *state) uint64 { return uint64(s.epoch.Members.Total())*2/3 + 1 }
