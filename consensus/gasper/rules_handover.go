package gasper

import (
	"cmp"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/forkchoice"
)

// headNote is the key of the host.Note with the body of the last head.
const headNote = "head"

// offer is a handover that the replica has derived from its own checkpoints.
type offer struct {
	From     forkchoice.Checkpoints
	Handover handover
	Vote     root
}

// finalized returns the block of the finalized checkpoint, or the anchor if that is later.
func (s *state) finalized(tx *rule.Tx) *entry {
	return cmp.Or(s.tree.Get(tx).find(s.checkpoints(tx).Finalized.Root), s.anchor(tx))
}

// decidable returns the blocks after the anchor up to one, with a block for each adopted body.
func (s *state) decidable(tx *rule.Tx, last root) tree {
	path := s.tree.Get(tx).branch(last)
	if len(path) == 0 {
		return nil
	}
	return append(s.standIns(s.anchor(tx), path[0].State, path[0].Adopted), path...)
}

// upTo returns a path up to its first block of a height, or all of it.
func (t tree) upTo(height uint64) tree {
	if i := slices.IndexFunc(t, func(e *entry) bool { return e.Height == height }); i >= 0 {
		return t[:i+1]
	}
	return t
}

func (t tree) last() *entry { return t[len(t)-1] }

// offerFrom returns the offer for a pair of checkpoints, or nil.
func (s *state) offerFrom(tx *rule.Tx, from forkchoice.Checkpoints) *offer {
	return findOffer(s.offers.Get(tx), func(o offer) bool { return o.From == from })
}

// offerOf returns the offer that a finality vote names, or nil.
func (s *state) offerOf(tx *rule.Tx, vote root) *offer {
	return findOffer(s.offers.Get(tx), func(o offer) bool { return o.Vote == vote })
}

func findOffer(offers []offer, matches func(offer) bool) *offer {
	if i := slices.IndexFunc(offers, matches); i >= 0 {
		return &offers[i]
	}
	return nil
}

// ruleOfferHandover derives the handover once a change of members is finalized. The penalties are those of
// the justified block: the finalized one may be too old to have leaked enough.
func ruleOfferHandover() rule.Rule[*state] {
	return rule.For("offer handover",
		func(tx *rule.Tx, s *state) []*entry {
			if final := s.finalized(tx); final.FirstChange > 0 && s.offerFrom(tx, s.checkpoints(tx)) == nil {
				return []*entry{final}
			}
			return nil
		},
		func(*rule.Tx, *state, *entry) bool { return true },
		func(tx *rule.Tx, s *state, final *entry) {
			from, path := s.checkpoints(tx), s.decidable(tx, final.Root)
			through := path.upTo(final.FirstChange + s.payloadLimit(s.setup.Members)).last()
			h := handover{through.Height, through.Body, cmp.Or(s.tree.Get(tx).find(from.Justified.Root), final).State.Leak.Penalties}
			kept := s.offers.Get(tx)
			kept = kept[max(0, len(kept)-keptEpochs):]
			s.offers.Set(tx, append(slices.Clip(kept), offer{from, h, s.handoverVote(path.upTo(final.FirstChange).last().Root, h)}))
		})
}

// finalityEpochs is the age of the oldest checkpoint that the end of an epoch can finalize.
const finalityEpochs = 4

// handingOver reports whether the epoch is about to end. A block made now might reach only some of the next
// members, and be rolled back. If no certificate comes, blocks resume except in the slots of finality votes.
func (s *state) handingOver(tx *rule.Tx) bool {
	if s.finalized(tx).FirstChange == 0 {
		return false
	}
	return s.offerOf(tx, s.decided.Get(tx).Root) != nil || s.checkpoints(tx).Finalized.Epoch+finalityEpochs >= s.epoch(tx) ||
		s.slots > 1 && s.slot.Get(tx)%s.slots == 0
}

// ruleAdopt proposes the first block of new members. It has no payload of its own, so rival adoptions of
// one chain roll nothing back.
func ruleAdopt() rule.Rule[*state] {
	return rule.For("adopt", dueAdoption,
		func(*rule.Tx, *state, adoption) bool { return true },
		func(tx *rule.Tx, s *state, a adoption) {
			s.propose(tx, s.adopting(s.anchor(tx), s.slot.Get(tx), a, s.inheritedState(a.Handover)).block)
		})
}

// dueAdoption lets a replica that has come late listen for a slot first. One that lacks the checkpoint
// leaves the adoption to the others for as long as it binds.
func dueAdoption(tx *rule.Tx, s *state) []adoption {
	slot := s.slot.Get(tx)
	if s.setup.Version == 0 || !s.awaitsAdoption(s.anchor(tx)) || proposer(s.setup, slot) != s.setup.Self ||
		!s.signed.Get(tx).allowsBlock(slot) || !s.awaitsAdoption(s.head(tx)) {
		return nil
	}
	a := s.ownAdoption()
	since := max(a.Signed, s.grown.Get(tx))
	if s.reachesCheckpoint(a) && (slot == a.Signed || slot > since) || slot > since+s.bindingSlots() {
		return []adoption{a}
	}
	return nil
}
