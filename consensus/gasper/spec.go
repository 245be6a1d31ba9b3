package gasper

import (
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of [Protocol]. Its models have shorter epochs.
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	return host.Spec[*state]{
		Protocol:  newProtocol(Config{}).family(),
		Models:    models(),
		Invariant: invariant, SwitchInvariant: invariant,
		FaultyFacts: func(host.Epoch, host.Model[*state]) []rule.FaultyFacts { // see byzantineMove
			return []rule.FaultyFacts{rule.MaySay[uint64, block]("block"), rule.MaySay[uint64, attestation]("attestation"), rule.MaySay[uint64, root]("finality")}
		},
		Listed: map[string]string{
			"update_proposer_boost_root/timely": "liveness: finality is safe with any head; see TestBoostGoesToTheFirstTimelyBlock",
			"propose block/awaited":             "liveness: a body for another parent would be refused",
			"attest/due":                        "liveness: an early vote misses the slot's block",
			"forget equivocators":               "(liveness: finality is safe with any head; see TestSurroundVoteIsDiscountedForGood)",
			"forget fetched blocks":             "(liveness: a model relays every block; see TestThirdBlockOfASlot)",
			"forget last voted head":            "(liveness: no model exhausts an allowance; see TestRestartRegainsTheChainOfTheLastVote)",
			"forget block":                      "(liveness: it is repeated after a restart; the slashing protection keeps its promise)",
			"forget attestation":                "(the same)",
			"forget finality":                   "(the same)",

			"progress in " + adoptedChangeModel: "members decide nothing after their handover",
		},
	}
}

const byzantine rule.Peer = 3

func models() []host.Model[*state] {
	all := []host.Model[*state]{
		{
			Name:     "two members, one slot, a crash",
			Protocol: withSlots(1), Members: 2, Rounds: 1, Crashes: 1, States: 3000,
			Goal: func(tx *rule.Tx, ms []*state) bool { return ms[0].head(tx).Height > 0 && ms[1].head(tx).Height > 0 },
		},
		{
			Name:     "one member, ten epochs, two crashes, a slow host",
			Protocol: withSlots(1), Members: 1, Weights: []consensus.Weight{2}, Rounds: 10, Crashes: 2, SlowHost: true, Steps: 1500, Bound: inStep,
		},
		{
			Name:     "four members, one Byzantine, nine epochs, clocks in step, two crashes",
			Protocol: withSlots(1), Members: 4, Faulty: []rule.Peer{byzantine}, Rounds: 9, Crashes: 2, Steps: 2500, Bound: inStep,
		},
		{
			Name:     "four members, one Byzantine, four epochs of two slots, any clocks, two crashes",
			Protocol: withSlots(2), Members: 4, Faulty: []rule.Peer{byzantine}, Rounds: 7, Crashes: 2, Steps: 1000,
			Goal: func(tx *rule.Tx, ms []*state) bool { return ms[0].head(tx).Height > 1 },
		},
	}
	all = slices.Insert(all, 3, handoverModels()...)
	for i := range all {
		all[i].Omit = []string{"blocks_by_root"}
		if len(all[i].Faulty) > 0 { // a model relays every block
			all[i].Moves = append(all[i].Moves, byzantineMove())
		}
	}
	return all
}

func withSlots(n uint64) host.Protocol { return newProtocol(Config{SlotsPerEpoch: n}).family() }

// inStep lets a slot begin only when all have attested in the one before, and that has its block unless
// the proposer is Byzantine. Otherwise a random walk would hardly ever justify consecutive epochs.
func inStep(tx *rule.Tx, members []*state) bool {
	for _, m := range members {
		slot := m.slot.Get(tx)
		lags := func(other *state) bool {
			_, proposed := other.blocks.Own(tx, slot-1)
			_, attested := other.attestations.Own(tx, slot-1)
			return !attested || !proposed && proposer(m.setup, slot-1) == other.setup.Self
		}
		if slot > 1 && slices.ContainsFunc(members, lags) {
			return false
		}
	}
	return true
}

// byzantineMove has the Byzantine member sign for any block that a correct one has imported: it attests
// to it, calls it final, and in its own slots extends it with no payload, two valid ones and an invalid one.
// These facts cannot be listed in advance, since a root depends on the attestations in its chain.
func byzantineMove() rule.Rule[[]*state] {
	return rule.For("Byzantine",
		func(tx *rule.Tx, members []*state) (known []*entry) {
			for _, m := range members {
				known = append(known, m.tree.Get(tx)...)
			}
			return slices.DeleteFunc(known, func(e *entry) bool { return e.Status != imported || e.Slot > members[0].slot.Get(tx) })
		},
		func(*rule.Tx, []*state, *entry) bool { return true },
		func(tx *rule.Tx, members []*state, e *entry) {
			s := members[0]
			slot, epoch := s.slot.Get(tx), s.epoch(tx)
			tx.Inject(byzantine, rule.All, vote{Author: byzantine, Slot: s.committeeSlot(s.setup, epoch, byzantine), Value: s.attestationFor(e, epoch)})
			tx.Inject(byzantine, rule.All, rule.Fact[uint64, root]{Author: byzantine, Slot: s.epochStart(tx, 0), Value: e.Root})
			if proposer(s.setup, slot) != byzantine || e.Slot == slot {
				return
			}
			b, _ := s.child(e, formEmpty, slot, s.recentVotes(tx))
			tx.Inject(byzantine, rule.All, rule.Fact[uint64, block]{Author: byzantine, Slot: slot, Value: b})
			b, _ = s.child(e, s.nextForm(e), slot, s.recentVotes(tx))
			for _, payload := range []byte{'x', 'y', host.InvalidPayload} {
				b.Body = host.ModelBody(e.Body, slot, payload)
				tx.Inject(byzantine, rule.All, rule.Fact[uint64, block]{Author: byzantine, Slot: slot, Value: b})
			}
		})
}
