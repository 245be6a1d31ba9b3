package gasper

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleSignFinality vouches for store.finalized_checkpoint, in each epoch until it is applied. The
// specification has no such rule. Attestations alone would prove nothing to a verifier that cannot
// know which balances have leaked.
func ruleSignFinality() rule.Rule[*state] {
	return rule.For("sign finality", unappliedFinality,
		func(tx *rule.Tx, s *state, _ root) bool {
			return tx.Given("once per epoch", s.setup.Voting() && s.epoch(tx) >= s.signed.Get(tx).Finality)
		},
		func(tx *rule.Tx, s *state, r root) {
			signed := s.signed.Get(tx)
			signed.Finality = s.epoch(tx) + 1
			s.signed.Set(tx, signed)
			s.finality.Say(tx, s.epochStart(tx, 0), r)
		})
}

// unappliedFinality returns the value to sign. It certifies nothing after a change of members, so a
// verifier that has missed the change cannot be led past it.
func unappliedFinality(tx *rule.Tx, s *state) []root {
	if e := s.finalized(tx); e.FirstChange == 0 && e.Height > s.anchor(tx).Height {
		return []root{e.Root}
	}
	if o := s.offerFrom(tx, s.checkpoints(tx)); o != nil {
		return []root{o.Vote}
	}
	return nil
}

// claimed returns the imported block that a finality vote calls final, or nil.
func (s *state) claimed(tx *rule.Tx, vote root) *entry {
	if o := s.offerOf(tx, vote); o != nil {
		vote = o.From.Finalized.Root
	}
	return s.tree.Get(tx)[1:].find(vote)
}

// ruleDecide gives the host the blocks up to a finalized checkpoint. A newer certificate for the same
// block replaces the older, whose signatures a slow application may outlast.
func ruleDecide() rule.Rule[*state] {
	return rule.For("decide", finalityClaims,
		func(tx *rule.Tx, s *state, c position) bool {
			return tx.Given("a majority", s.finality.Weight(tx, c.Slot, c.Root) >= uint64(consensus.Majority(s.setup.Members.Total())))
		},
		func(tx *rule.Tx, s *state, c position) {
			s.decided.Set(tx, c)
			final, o := s.claimed(tx, c.Root), s.offerOf(tx, c.Root)
			path := s.decidable(tx, final.Root)
			if o != nil {
				path = path.upTo(final.FirstChange)
			}
			for _, d := range s.decisions(path, c, o) {
				tx.Early(rule.Host, d)
			}
		})
}

// finalityClaims returns the imported blocks that somebody has called final since the last certificate.
func finalityClaims(tx *rule.Tx, s *state) (claims []position) {
	decided := s.decided.Get(tx)
	last := s.claimed(tx, decided.Root)
	for _, slot := range s.finality.Slots(tx) {
		if slot <= decided.Slot {
			continue
		}
		for _, r := range s.finality.Values(tx, slot) {
			if e := s.claimed(tx, r); e != nil && (last == nil || e.Height >= last.Height) {
				claims = append(claims, position{slot, r})
			}
		}
	}
	return claims
}

// ruleLearn is get_forkchoice_store for a decision that the host has verified: after a restart, in
// catch-up or from a checkpoint. Its proof has the block and the state.
func ruleLearn() rule.Rule[*state] {
	return rule.On("get_forkchoice_store",
		func(*rule.Tx, *state, host.Learned) bool { return true },
		func(tx *rule.Tx, s *state, m host.Learned) {
			if p, _, ok := s.decodeProof(m.Proof); ok && m.Height > s.anchor(tx).Height && !s.hasAdopted(tx, p.Block) {
				learned := &entry{block: p.Block, Root: p.Block.root(), State: p.State, Status: imported}
				s.setAnchor(tx, cmp.Or(s.tree.Get(tx).find(learned.Root), learned))
			}
		})
}

// hasAdopted reports whether a block is a part of the head's adoption. The anchor then moves when all of
// that is applied.
func (s *state) hasAdopted(tx *rule.Tx, b block) bool {
	return b.form() == formAdopted && s.decidable(tx, s.head(tx).Root).find(b.root()) != nil
}

// rulePrune forgets all that does not descend from an applied block; the specification's store only
// grows. New members get no say in the slots of their predecessors.
func rulePrune() rule.Rule[*state] {
	return rule.On("prune",
		func(*rule.Tx, *state, host.Applied) bool { return true },
		func(tx *rule.Tx, s *state, m host.Applied) {
			for _, e := range s.tree.Get(tx).branch(s.decided.Get(tx).Root).at(m.Height) {
				if e.form() != formEmpty { // a restart begins at the block with the body
					s.setAnchor(tx, e)
				}
			}
			if !m.Restored {
				return
			}
			s.reweigh(tx, s.choice.Get(tx)) // for the stored equivocators
			if p, _, ok := s.decodeProof(s.setup.Handover); ok {
				s.blocks.Floor(tx, p.Block.Slot+1)
			}
		})
}

func (s *state) setAnchor(tx *rule.Tx, anchor *entry) {
	t, choice := s.tree.Get(tx), s.choice.Get(tx)
	if t.find(anchor.Root) == nil {
		t, choice = nil, s.newChoice(anchor)
	}
	s.backoff.Set(tx, 0)
	choice.Prune(anchor.Root)
	s.tree.Set(tx, t.from(anchor))
	s.reweigh(tx, choice)
	s.blocks.Floor(tx, anchor.Slot+1)
	s.attestations.Floor(tx, anchor.Slot+1)
	s.finality.Floor(tx, anchor.Slot+1)
	if signed := s.signed.Get(tx); !signed.restartedAfter(anchor.Slot) {
		s.signed.Set(tx, signed.withFinal(anchor.State.epoch()))
	}
	if fetched := s.fetched.Get(tx); len(fetched) > 0 {
		s.fetched.Set(tx, slices.DeleteFunc(slices.Clone(fetched), func(f fetchedBlock) bool { return f.Block.Slot <= anchor.Slot }))
	}
}
