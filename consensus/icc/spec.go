package icc

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of [Protocol]. Its protocol has a stand-in for the curve
// that keeps no secret, and is only for simulations.
//
//go:noinline
func Spec() host.Spec[*State] { return opaque.Spec[State](newSpec()) }

func newSpec() host.Spec[*state] {
	return host.Spec[*state]{
		SwitchInvariant: invariant,

		Protocol:    newProtocol(threshold.Insecure()).family(),
		Models:      models(),
		Invariant:   invariant,
		FaultyFacts: faultyFacts,
		Delays:      3,
		Listed: map[string]string{
			"CatchUp/not final":                    "economy: decisions would be repeated",
			"WakeOnWork/idle at that height":       "timing: late work would shorten a rank's delay",
			"Wake/idle":                            "timing: all ranks would be due at once",
			"Wake/a proposal, or finality is late": "economy: an idle network would make empty blocks",
			"RankDelay/a rank is waiting":          "economy: an idle network would make empty blocks",
			"RankDelay/timeout":                    "liveness: with all ranks due at once, few heights are finalized",
			"BlockMaker/rank is due":               "economy: all members would make blocks",
			"BlockMaker/no better block":           "economy: the block would get no share",
			"Notary/rank is due":                   "liveness: a notary of two blocks cannot finalize; see TestNotaryBehavior",
			"Notary/no better block":               "liveness: the same",
			"Notary/not disqualified":              "liveness: the same; see TestDisqualification",
			"forget finalization":                  "(liveness: it is repeated after a restart; the tip keeps its promise)",
			"forget beacon":                        "(a height has only one share)",
			"forget dealing":                       "(the same complaints give the same dealing)",
			"forget complaint":                     "(it has no value to contradict)",
			"KeyDeal/no key yet":                   "economy: nobody would use the dealing",
			"KeyOffer/its turn":                    "liveness: members would support different transcripts",
		},
	}
}

const malformedBlocks = "one notary, and a maker of malformed blocks"

// models has member h mod n at rank 0 of height h, until there is a beacon.
func models() []host.Model[*state] {
	noKey := []string{"Key", "Beacon"}
	oneRank := append([]string{"RankDelay", "BlockMaker"}, noKey...)
	return []host.Model[*state]{
		{
			Name:    malformedBlocks,
			Members: 4, Weights: []consensus.Weight{2, 2, 2, 2}, Faulty: []rule.Peer{1}, Rounds: 1, Omit: oneRank, Bound: firstHeightOf(1),
			Goal: func(tx *rule.Tx, members []*state) bool {
				return members[0].signedRival(tx, block{origin: origin{Height: 1}})
			},
		},
		{
			Name:    "one height, an equivocating maker, one correct member silent",
			Members: 4, Faulty: []rule.Peer{1}, Rounds: 2, Heights: 1, Omit: oneRank, Bound: firstHeightOf(2),
		},
		{
			Name:    "one height, two ranks, an equivocating first maker, one correct member silent",
			Members: 4, Faulty: []rule.Peer{1}, Rounds: 2, Heights: 1, Omit: noKey, Bound: firstHeightOf(2), Long: true,
		},
		{
			Name:    "four heights, a Byzantine first maker, two crashes, a slow host",
			Members: 4, Faulty: []rule.Peer{1}, Rounds: 4, Crashes: 2, SlowHost: true, Omit: noKey, Steps: 4_000,
		},
		{
			Name:    "the first transcript, a false accuser, four crashes",
			Members: 4, Faulty: []rule.Peer{2}, Rounds: 1, Crashes: 4, Omit: []string{"BlockMaker", "Validator"}, Steps: 1_000,
			Goal: func(tx *rule.Tx, members []*state) bool { return len(members[0].supported(tx, 2)) > 0 },
		},
		{
			Name:    "eight heights with key set-up and beacons, a Byzantine second maker, two crashes",
			Members: 4, Faulty: []rule.Peer{2}, Rounds: 8, Crashes: 2, Steps: 4_000,
			Goal: func(tx *rule.Tx, members []*state) bool { return members[0].tip.Get(tx).Beacon != "" },
		},
		{
			Name:    "four heights, seven members, two Byzantine makers in a row",
			Members: 7, Faulty: []rule.Peer{1, 2}, Rounds: 4, Crashes: 2, Steps: 3_000, Long: true,
		},
	}
}

// firstHeightOf lets only so many correct members act, on two ranks of the first height. Two make
// quorums with the Byzantine one.
func firstHeightOf(active int) func(*rule.Tx, []*state) bool {
	return func(tx *rule.Tx, members []*state) bool {
		for i, s := range members {
			silent, past := i >= active, s.height(tx) > 1
			acts := s.due.Get(tx) > 1 || s.building.Get(tx) || len(s.candidates.Get(tx)) > 0
			if s.due.Get(tx) > 2 || silent && past || (silent || past) && acts {
				return false
			}
		}
		return true
	}
}

// faultyFacts lets Byzantine members accuse a correct dealer, and equivocate at the first two heights.
// Malformed blocks have a model of their own: in a walk, so many would disqualify their maker at once.
func faultyFacts(e host.Epoch, m host.Model[*state]) []rule.FaultyFacts {
	child := func(parent block, maker rule.Peer, payload byte) block {
		height := parent.Height + 1
		rank := uint32(slices.Index(ranking(e, height, ""), maker))
		return block{origin: origin{height, maker}, Rank: rank, Parent: parent.ID(), Body: host.ModelBody(parent.Body, height, payload)}
	}
	var proposals []rule.Fact[uint64, block]
	for _, maker := range m.Faulty {
		root := genesis(e)
		blocks := []block{child(root, maker, 'x'), child(root, maker, 'y')}
		if m.Name == malformedBlocks {
			keyed, orphan := child(root, maker, 'k'), child(root, maker, 'o')
			keyed.Key[0], orphan.Parent = 1, chain.Hash{}
			blocks = append(blocks[:1], keyed, orphan, child(root, maker, host.InvalidPayload))
		} else if m.Steps > 0 {
			blocks = append(blocks, child(blocks[0], maker, 'x'), child(child(root, 1, 'b'), maker, 'y'))
		}
		for _, b := range blocks {
			proposals = append(proposals, rule.Fact[uint64, block]{Author: maker, Slot: b.Height, Value: b})
		}
	}
	return []rule.FaultyFacts{
		rule.MaySay("proposal", proposals...), rule.MaySay("complaint", rule.Fact[setupSlot, struct{}]{Author: m.Faulty[0]}),
		rule.MaySay[uint64, signature]("beacon"), rule.MaySay[setupSlot, threshold.Sharing]("dealing"), rule.MaySay[uint64, threshold.Sharing]("transcript"),
	}
}
