package gasper

import "github.com/synodkit/synod/consensus/rule"

// protection is the lowest that the replica may still sign, as in the minimal strategy of EIP-3076.
// Unlike the pools it forgets nothing.
type protection struct{ Slot, Source, Target, Finality uint64 }

func (p protection) allowsBlock(slot uint64) bool   { return slot >= p.Slot }
func (p protection) allowsSource(epoch uint64) bool { return epoch >= p.Source }
func (p protection) allowsTarget(epoch uint64) bool { return epoch >= p.Target }

func (p protection) withBlock(slot uint64) protection {
	p.Slot = max(p.Slot, slot+1)
	return p
}

func (p protection) withAttestation(source, target uint64) protection {
	p.Source, p.Target = max(p.Source, source), max(p.Target, target+1)
	return p
}

// withFinal notes a final block of an epoch, which shows that a later checkpoint is justified. A member
// that has lost its store is thus safe once it has applied a block from after the loss.
func (p protection) withFinal(epoch uint64) protection { return p.withAttestation(epoch+1, epoch) }

// restartedAfter reports whether all members were restored from a backup after a block's slot, and
// so have lost the blocks that justify a later checkpoint. With withFinal none could attest again.
// Only recoverState writes such a record. No rule does: a Finality of 1
// would mean a final block in epoch 0. The next finality signature replaces it.
func (p protection) restartedAfter(slot uint64) bool { return p.Finality == 1 && p.Slot > slot+1 }

// ruleOnAttesterSlashing discounts a member for good (on_attester_slashing). Otherwise it could show
// each half of the network another vote first, and keep two forks level. The host reports the evidence.
func ruleOnAttesterSlashing() rule.Rule[*state] {
	return rule.For("on_attester_slashing", offenders,
		func(tx *rule.Tx, s *state, m rule.Peer) bool {
			return tx.Given("not yet discounted", !s.equivocators.Get(tx).has(m))
		},
		func(tx *rule.Tx, s *state, m rule.Peer) {
			s.equivocators.Set(tx, s.equivocators.Get(tx).with(m))
			s.reweigh(tx, s.choice.Get(tx))
		})
}

// offenders returns the members with slashable attestations in the pool. In the order of slots, a
// member has a slashable pair exactly if it has one that is adjacent.
func offenders(tx *rule.Tx, s *state) (members []rule.Peer) {
	if !s.mayHaveOffenders(tx) {
		return nil
	}
	last := make([]*attestation, s.setup.Members.Len())
	for _, slot := range s.attestations.Slots(tx) {
		values := s.attestations.Values(tx, slot)
		for i, a := range values {
			for _, v := range s.attestations.Facts(tx, slot, a) {
				if last[v.Author] != nil && slashable(a, *last[v.Author]) {
					members = append(members, v.Author)
				}
				last[v.Author] = &values[i]
			}
		}
	}
	return members
}

// mayHaveOffenders looks only at the distinct attestations, since it runs for each vote. Admission
// allows a member one slot per target, so a double vote counts twice in that slot. A surround vote has
// a lower source than a vote of an earlier slot.
func (s *state) mayHaveOffenders(tx *rule.Tx) bool {
	var source uint64 // the highest so far
	for _, slot := range s.attestations.Slots(tx) {
		var weight uint64
		for _, a := range s.attestations.Values(tx, slot) {
			if a.Source.Epoch < source {
				return true
			}
			source, weight = a.Source.Epoch, weight+s.attestations.Weight(tx, slot, a)
		}
		if weight != s.attestations.WeightAny(tx, slot) {
			return true
		}
	}
	return false
}
