package gasper

import (
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// ruleBuild asks for a payload on the head (validator.md, "Block proposal").
func ruleBuild() rule.Rule[*state] {
	return rule.Upon("prepare block",
		func(tx *rule.Tx, s *state) bool {
			slot := s.slot.Get(tx)
			return tx.Given("is the proposer", proposer(s.setup, slot) == s.setup.Self) &&
				tx.Given("a block is due", s.draft.Get(tx).Slot < slot && !s.extending(tx) && s.mayExtend(tx, s.head(tx)))
		},
		func(tx *rule.Tx, s *state) {
			slot, head := s.slot.Get(tx), s.head(tx)
			s.draft.Set(tx, position{slot, head.Root})
			if f := s.nextForm(head); f == formOriginal || s.wantsPayload(tx, head) {
				tx.Early(rule.Host, host.Build{Token: slot, Height: head.Height + 1, Parent: head.Body, Continue: f == formPayload})
			} else {
				s.proposeEmpty(tx, head, slot)
			}
		})
}

// extending reports whether the replica's last block is a child of the head, and is still being built
// or imported. A new request would discard or rival it, so a slow application would never add a block
// while its member has consecutive slots.
func (s *state) extending(tx *rule.Tx) bool {
	draft, head := s.draft.Get(tx), s.head(tx)
	if draft.Root != head.Root {
		return false
	}
	own, proposed := s.blocks.Own(tx, draft.Slot)
	if !proposed {
		return s.signed.Get(tx).allowsBlock(draft.Slot)
	}
	return slices.ContainsFunc(s.tree.Get(tx).at(own.Height), func(e *entry) bool { return e.Status == validating && e.block == own })
}

// catchingUp reports whether the replica has just started on an old chain, or is importing one. Its blocks
// and votes would start a fork from there, which could replace all that the others have built meanwhile.
func (s *state) catchingUp(tx *rule.Tx) bool {
	slot, highest := s.slot.Get(tx), s.tree.Get(tx).highest()
	return highest.form() != formOriginal && slot <= s.grown.Get(tx)+1 && highest.Slot+2*max(s.slots, defaultSlots) < slot
}

// rulePropose signs the block, even if it is late: an application that needs more than a slot would
// otherwise stop the chain.
func rulePropose() rule.Rule[*state] {
	return rule.On("propose block",
		func(tx *rule.Tx, s *state, m host.Built) bool {
			return tx.Given("awaited", m.Token == s.draft.Get(tx).Slot) &&
				tx.Given("no double proposal", s.signed.Get(tx).allowsBlock(m.Token))
		},
		func(tx *rule.Tx, s *state, m host.Built) {
			parent := s.tree.Get(tx).find(s.draft.Get(tx).Root)
			if parent == nil {
				return // pruned meanwhile
			}
			if m.Body == (chain.Hash{}) { // the application has halted, or can hold no more
				s.proposeEmpty(tx, parent, m.Token)
				return
			}
			b, _ := s.child(parent, s.nextForm(parent), m.Token, s.recentVotes(tx))
			b.Body = m.Body
			s.propose(tx, b)
		})
}

// proposeEmpty ends the draft of a slot that gets no payload.
func (s *state) proposeEmpty(tx *rule.Tx, parent *entry, slot uint64) {
	s.draft.Set(tx, position{Slot: slot})
	if s.signed.Get(tx).allowsBlock(slot) && s.wantsEmpty(tx, parent) {
		b, _ := s.child(parent, formEmpty, slot, s.recentVotes(tx))
		s.propose(tx, b)
	}
}

func (s *state) propose(tx *rule.Tx, b block) {
	s.signed.Set(tx, s.signed.Get(tx).withBlock(b.Slot))
	s.blocks.Say(tx, b.Slot, b)
}

// ruleAttest votes once the slot's block has come, or a third of the slot has passed (validator.md,
// "Attesting" and "How to avoid slashing").
func ruleAttest() rule.Rule[*state] {
	return rule.Upon("attest",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("no double vote", s.signed.Get(tx).allowsTarget(s.epoch(tx))) &&
				tx.Given("in the committee", s.setup.Voting() && s.inCommittee(tx)) &&
				tx.Given("due", s.attestationDue(tx)) &&
				tx.Given("no surround vote", s.signed.Get(tx).allowsSource(s.attestationFor(s.head(tx), s.epoch(tx)).Source.Epoch))
		},
		func(tx *rule.Tx, s *state) {
			a := s.attestationFor(s.head(tx), s.epoch(tx))
			s.signed.Set(tx, s.signed.Get(tx).withAttestation(a.Source.Epoch, a.Target.Epoch))
			s.lastVoted.Set(tx, a.Head)
			s.attestations.Say(tx, min(s.slot.Get(tx), s.committeeSlot(s.setup, s.epoch(tx), s.setup.Self)), a)
		})
}

// inCommittee reports whether this is the member's slot. Those whose slot came before an adoption in the
// same epoch attest late.
func (s *state) inCommittee(tx *rule.Tx) bool {
	own, slot := s.committeeSlot(s.setup, s.epoch(tx), s.setup.Self), s.slot.Get(tx)
	return own == slot || own < slot && s.head(tx).form() == formAdoption && s.head(tx).Slot >= own
}

func (s *state) attestationDue(tx *rule.Tx) bool {
	return s.anchor(tx).Slot <= s.slot.Get(tx) && (len(currentBlocks(tx, s)) > 0 || s.deadline.Expired(tx)) &&
		!s.awaitsAdoption(s.head(tx)) && !s.catchingUp(tx)
}

func (c beaconChain) attestationFor(head *entry, epoch uint64) attestation {
	l := c.advance(head, epoch).Current
	return attestation{head.Root, l.Source, l.Target}
}
