package icc

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleBlockMaker asks for a payload once it is the replica's turn (block_maker.rs).
func ruleBlockMaker() rule.Rule[*state] {
	return rule.Upon("BlockMaker",
		func(tx *rule.Tx, s *state) bool {
			own := s.turn.Get(tx)
			own.Rank += s.firstRank(tx)
			return tx.Given("once", !s.building.Get(tx) && chainrules.MaySign(tx, s.epoch, s.proposals, s.ownSlot(tx))) &&
				tx.Given("rank is due", own.Known && own.Rank < s.due.Get(tx) && !s.awaitsKey(tx)) &&
				tx.Given("no better block", !s.outranked(tx, own.Rank))
		},
		func(tx *rule.Tx, s *state) {
			s.building.Set(tx, true)
			tx.Early(rule.Host, host.Build{Token: s.ownSlot(tx), Height: s.height(tx), Parent: s.tip.Get(tx).Body})
		})
}

// rulePropose broadcasts the block (block_maker.rs).
func rulePropose() rule.Rule[*state] {
	return rule.On("Propose",
		func(tx *rule.Tx, s *state, m host.Built) bool { return tx.Given("awaited", m.Token == s.ownSlot(tx)) },
		func(tx *rule.Tx, s *state, m host.Built) {
			parent, own, first := s.tip.Get(tx), s.turn.Get(tx), s.firstRank(tx)
			b := block{
				origin: origin{s.height(tx), rule.Peer(first) + s.epoch.Self}, Rank: first + own.Rank, Beacon: own.Beacon, Parent: parent.ID(), Body: m.Body,
				Key: parent.Key, Active: parent.Active || s.isFinalKey(tx, parent.Key),
			}
			if b.Key == (chain.Hash{}) {
				for _, supported := range s.supported(tx, b.Height) {
					if isWeighted(supported) == (s.epoch.Version > 0) {
						b.Key = supported.ID()
					}
				}
				for dealer := range setupSlot(s.members) { // an accuser may have hidden its complaint from the dealer
					s.complaints.Attach(tx, dealer, struct{}{})
				}
			}
			s.proposals.Say(tx, s.ownSlot(tx), b)
		})
}

// ruleValidator has the application execute a proposal whose dependencies have come (validator.rs).
// The host also admits the ranks of an older version, of which a maker must not have the choice.
func ruleValidator() rule.Rule[*state] {
	return rule.For("Validator", unvalidated,
		func(tx *rule.Tx, s *state, b block) bool {
			parent, known := s.parent(tx, b)
			return tx.Given("notarized parent", known) &&
				tx.Given("continues the key set-up", s.continuesSetup(tx, parent, b) && b.Rank == rankOf(s.epoch, b))
		},
		func(tx *rule.Tx, s *state, b block) {
			all := append(slices.Clone(s.candidates.Get(tx)), candidate{Block: b})
			slices.SortStableFunc(all, func(x, y candidate) int { return cmp.Compare(x.Block.Rank, y.Block.Rank) })
			s.candidates.Set(tx, all)
			s.validate(tx, b)
		})
}

// validate asks for a verdict on a candidate, whose parent stays known until the height ends.
func (s *state) validate(tx *rule.Tx, b block) {
	parent, _ := s.parent(tx, b)
	tx.Early(rule.Host, host.Validate{Token: b.token(), Height: b.Height, Body: b.Body, Parent: parent.Body})
}

// token tells verdicts apart, since a maker can put another's body on a wrong parent.
func (o origin) token() uint64 { return o.Height*attemptsMax*consensus.MembersMax + uint64(o.Maker) }

// unvalidated returns the proposals of this height whose makers have no candidate. Those whose rank
// is not due wait, so that they cannot keep the application from the leader's.
func unvalidated(tx *rule.Tx, s *state) (blocks []block) {
	for maker := range rule.Peer(s.firstRank(tx)) + s.members {
		if !slices.ContainsFunc(s.candidates.Get(tx), func(c candidate) bool { return c.Block.Maker == maker }) {
			blocks = append(blocks, s.made(tx, origin{s.height(tx), maker})...)
		}
	}
	return slices.DeleteFunc(blocks, func(b block) bool { return b.Rank >= s.due.Get(tx) })
}

// ruleValidated moves a proposal to the validated pool (validator.rs).
func ruleValidated() rule.Rule[*state] {
	return rule.On("Validated",
		func(tx *rule.Tx, _ *state, m host.Validated) bool { return tx.Given("valid payload", m.Valid) },
		func(tx *rule.Tx, s *state, m host.Validated) {
			all := slices.Clone(s.candidates.Get(tx))
			for i, c := range all {
				all[i].Valid = c.Valid || c.Block.token() == m.Token
			}
			s.candidates.Set(tx, all)
		})
}

// ruleNotary signs the best block so far (notary.rs, find_lowest_ranked_non_disqualified_proposals).
func ruleNotary() rule.Rule[*state] {
	return rule.For("Notary",
		func(tx *rule.Tx, s *state) []candidate { return s.candidates.Get(tx) },
		func(tx *rule.Tx, s *state, c candidate) bool {
			return tx.Given("validated", c.Valid) &&
				tx.Given("once", chainrules.MaySign(tx, s.epoch, s.notarizations, c.Block.origin)) &&
				tx.Given("rank is due", c.Block.Rank < s.due.Get(tx)) &&
				tx.Given("not disqualified", !s.disqualified(tx, c.Block.origin)) &&
				tx.Given("no better block", !s.outranked(tx, c.Block.Rank))
		},
		func(tx *rule.Tx, s *state, c candidate) {
			mark := retryMark(c.Block.Height)
			if c.Block.Maker >= s.members {
				s.notarizations.Say(tx, mark.origin, mark)
			}
			s.notarizations.Say(tx, c.Block.origin, c.Block)
		})
}
