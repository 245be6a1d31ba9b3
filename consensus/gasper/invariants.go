package gasper

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
)

// invariant adds to agreement the premises of Casper's accountable safety, and their first consequence.
func invariant(tx *rule.Tx, members []*state) (err error) {
	justified, last := map[uint64]root{}, uint64(0)
	for _, m := range members {
		last = max(last, m.slot.Get(tx))
	}
	for _, m := range members {
		for _, e := range m.tree.Get(tx)[1:] {
			if e.Slot > m.slot.Get(tx) {
				return fmt.Errorf("%v has taken %v in slot %d", m.setup.Self, e.block, m.slot.Get(tx))
			}
			if e.Status != imported {
				continue
			}
			c := e.State.Current.Source
			if other, known := justified[c.Epoch]; known && other != c.Root {
				return fmt.Errorf("both %v and %v are justified in epoch %d", other, c.Root, c.Epoch)
			}
			justified[c.Epoch] = c.Root
		}
		err = cmp.Or(err, m.checkSigned(tx, last), m.checkTrust(tx, members), m.checkHandover(tx))
	}
	return err
}

// checkSigned requires that all that the member has signed is admissible, and nothing is slashable.
func (s *state) checkSigned(tx *rule.Tx, lastSlot uint64) (err error) {
	var earlier []attestation
	for slot := range lastSlot + 1 {
		if b, ok := s.blocks.Own(tx, slot); ok {
			err = cmp.Or(err, checkBlock(s.setup, rule.Fact[uint64, block]{Author: s.setup.Self, Slot: slot, Value: b}))
		}
		a, ok := s.attestations.Own(tx, slot)
		if !ok {
			continue
		}
		if slices.ContainsFunc(earlier, func(b attestation) bool { return violatesCasper(a, b) || violatesCasper(b, a) }) {
			return fmt.Errorf("%v is slashable for %v after %v", s.setup.Self, a, earlier)
		}
		earlier = append(earlier, a)
		if slot == s.slot.Get(tx) {
			err = cmp.Or(err, s.checkAttestation(s.setup, vote{Author: s.setup.Self, Slot: slot, Value: a}))
		}
	}
	return err
}

// checkTrust requires that the member discounts no correct one, and decides only what one has finalized.
func (s *state) checkTrust(tx *rule.Tx, members []*state) error {
	decided := s.decided.Get(tx)
	vouched := decided == position{}
	for _, m := range members {
		if s.equivocators.Get(tx).has(m.setup.Self) {
			return fmt.Errorf("%v discounts the correct %v", s.setup.Self, m.setup.Self)
		}
		final, _ := m.finality.Own(tx, decided.Slot)
		vouched = vouched || final == decided.Root
	}
	if !vouched {
		return fmt.Errorf("%v has decided %v, which no correct member has finalized", s.setup.Self, decided.Root)
	}
	return nil
}

// violatesCasper states the two commandments apart from the rules' own test: no two votes for one
// target epoch, and no vote within the span of another.
func violatesCasper(outer, inner attestation) bool {
	if outer.Target.Epoch == inner.Target.Epoch {
		return outer != inner
	}
	return outer.Source.Epoch < inner.Source.Epoch && inner.Target.Epoch < outer.Target.Epoch
}
