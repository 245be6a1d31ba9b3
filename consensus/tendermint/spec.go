package tendermint

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// RoundSpec returns models of [Protocol] for assure.WalkRounds. The models for searches and for the
// deletion of guards are those of [World].
//
//go:noinline
func RoundSpec() host.Spec[*Machine] {
	return opaque.Spec[Machine](host.Spec[*machine]{
		Protocol: protocol(), FaultyFacts: admissibleFacts, Invariant: locksHold, SwitchInvariant: locksHold,
		Models: []host.Model[*machine]{
			{
				Name:    "five rounds, a Byzantine first proposer, two crashes",
				Members: 4, Faulty: []rule.Peer{0}, Heights: 1, Rounds: 4, Crashes: 2, Steps: 10_000,
			},
			{
				Name:    "two heights, unequal weights, two crashes, a slow host",
				Members: 4, Weights: []consensus.Weight{3, 2, 1, 2}, Faulty: []rule.Peer{1},
				Heights: 2, Rounds: 3, Crashes: 2, SlowHost: true, Steps: 10_000,
			},
		},
	})
}

// admissibleFacts lets Byzantine validators propose and vote for two bodies of their own, an invalid
// one, and those of the correct validators. After the first height they only vote for nil.
func admissibleFacts(e host.Epoch, m host.Model[*machine]) []rule.FaultyFacts {
	var facts []rule.Fact[slot, said]
	payloads := []byte{'x', 'y', host.InvalidPayload}
	for member := range rule.Peer(m.Members) {
		if !slices.Contains(m.Faulty, member) {
			payloads = append(payloads, 'a'+byte(member))
		}
	}
	for _, author := range m.Faulty {
		add := func(at slot, s said) {
			facts = append(facts, rule.Fact[slot, said]{Author: author, Slot: at, Value: s})
		}
		for r := range Round(m.Rounds + 1) {
			for h := range Height(m.Heights) {
				add(slot{h + 1, r, Prevote}, vote(Value{}))
				add(slot{h + 1, r, Precommit}, vote(Value{}))
			}
			for _, payload := range payloads {
				v := Value(host.ModelBody(chain.Hash{}, 0, payload))
				add(slot{1, r, Prevote}, vote(v))
				add(slot{1, r, Precommit}, vote(v))
				for vr := NoRound; vr < r && e.Rotation.After(int(r)).Leader() == int(author); vr++ {
					add(slot{1, r, Proposal}, said{v, vr, payload == host.InvalidPayload})
				}
			}
		}
	}
	return []rule.FaultyFacts{rule.MaySay(poolName, facts...)}
}

// paperQuorum is more than two thirds of the weight. Invariants do not take it from the rules.
func paperQuorum(m *machine) uint64 { return uint64(m.settings.set.Total())*2/3 + 1 }

// backed reports whether a quorum has cast this vote at the validator's height.
func backed(tx *rule.Tx, m *machine, r Round, k Kind, v Value) bool {
	return m.said.Weight(tx, slot{m.height.Get(tx), r, k}, vote(v)) >= paperQuorum(m)
}

// attended reports whether a quorum has cast any vote of this round and kind.
func attended(tx *rule.Tx, m *machine, r Round, k Kind) bool {
	return m.said.WeightAny(tx, slot{m.height.Get(tx), r, k}) >= paperQuorum(m)
}

// locksHold states the locking rule on the signed votes. A precommit needs a polka, and binds
// later prevotes until another value has one.
func locksHold(tx *rule.Tx, ms []*machine) error {
	for _, m := range ms {
		lock := choice{Round: NoRound}
		for r := range m.round.Get(tx) + 1 {
			if (lemmas{}).disloyal(tx, m, lock, r) {
				return fmt.Errorf("%v prevotes against its precommit for %v in round %d, without a newer polka", m.self, lock, r)
			}
			if v := m.ownVote(tx, r, Precommit); v != (Value{}) {
				lock = (choice{v, r})
				if !backed(tx, m, r, Prevote, v) {
					return fmt.Errorf("%v precommits %v without a polka", m.self, lock)
				}
			}
			if r > 0 && !attended(tx, m, r-1, Precommit) {
				return fmt.Errorf("%v has left round %d, which has no quorum of precommits", m.self, r-1)
			}
		}
		if held, valid := m.locked.Get(tx), m.valid.Get(tx); held != lock || valid.Round < lock.Round {
			return fmt.Errorf("%v has last precommitted %v, but is locked on %v with the valid value %v", m.self, lock, held, valid)
		}
	}
	return nil
}
