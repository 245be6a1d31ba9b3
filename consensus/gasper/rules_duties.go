package gasper

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

const (
	// fullEpochs is how many epochs' worth of blocks may await finality before proposers hold back.
	fullEpochs = 12
	// leakBlocksMax leaves room to finalize below the host's limit of undecided ancestors.
	leakBlocksMax = 3072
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
			tx.Early(rule.Host, host.Build{Token: slot, Height: head.Height + 1, Parent: head.Body})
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

// mayExtend bounds the chain during a loss of finality. It cannot simply stop, because only blocks
// justify and leak.
func (s *state) mayExtend(tx *rule.Tx, head *entry) bool {
	slot, depth := s.slot.Get(tx), head.Height-s.anchor(tx).Height
	if head.Slot >= slot || depth < fullEpochs*s.slots {
		return head.Slot < slot
	}
	before := s.advance(head, s.epoch(tx))
	after := before
	for _, v := range s.recentVotes(tx) {
		after, _ = after.include(v, slot)
	}
	return s.worthRecording(depth, before, after)
}

// worthRecording reports whether the attestations between two states of an epoch bring finality closer.
func (c beaconChain) worthRecording(depth uint64, before, after beaconState) bool {
	known := after.Previous.Attesters
	return known != before.Previous.Attesters && c.isMajority(known) && (depth < leakBlocksMax || c.justifies(after.Leak, known))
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
			b, _ := s.child(parent, m.Token, s.recentVotes(tx))
			b.Body = m.Body
			s.signed.Set(tx, s.signed.Get(tx).withBlock(b.Slot))
			s.blocks.Say(tx, b.Slot, b)
		})
}

// ruleAttest votes once the slot's block has come, or a third of the slot has passed (validator.md,
// "Attesting" and "How to avoid slashing").
func ruleAttest() rule.Rule[*state] {
	return rule.Upon("attest",
		func(tx *rule.Tx, s *state) bool {
			return tx.Given("no double vote", s.signed.Get(tx).allowsTarget(s.epoch(tx))) &&
				tx.Given("in the committee", s.setup.Voting() && s.committeeSlot(s.setup, s.epoch(tx), s.setup.Self) == s.slot.Get(tx)) &&
				tx.Given("due", s.anchor(tx).Slot <= s.slot.Get(tx) && (len(currentBlocks(tx, s)) > 0 || s.deadline.Expired(tx))) &&
				tx.Given("no surround vote", s.signed.Get(tx).allowsSource(s.attestationFor(s.head(tx), s.epoch(tx)).Source.Epoch))
		},
		func(tx *rule.Tx, s *state) {
			a := s.attestationFor(s.head(tx), s.epoch(tx))
			s.signed.Set(tx, s.signed.Get(tx).withAttestation(a.Source.Epoch, a.Target.Epoch))
			s.lastVoted.Set(tx, a.Head)
			s.attestations.Say(tx, s.slot.Get(tx), a)
		})
}

func (c beaconChain) attestationFor(head *entry, epoch uint64) attestation {
	l := c.advance(head, epoch).Current
	return attestation{head.Root, l.Source, l.Target}
}
