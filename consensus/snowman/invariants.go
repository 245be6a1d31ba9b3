package snowman

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// invariant holds whatever the samples are. It reads the hashes of host.ModelBody.
func invariant(tx *rule.Tx, members []*state) error {
	for _, s := range members {
		if err := errors.Join(s.checkTree(tx), s.checkAccepted(tx)); err != nil {
			return fmt.Errorf("%v %w", s.epoch.Self, err)
		}
	}
	return nil
}

// checkTree requires that a member can vote only for valid descendants of what it has accepted.
func (s *state) checkTree(tx *rule.Tx) error {
	t := s.branches.Get(tx)
	for _, b := range t.blocks {
		id, parent := bytes.TrimRight(b.ID[:], "\x00"), bytes.TrimRight(b.Parent[:], "\x00")
		if !t.has(b.Parent) || len(id) != len(parent)+2 || !bytes.HasPrefix(id, parent) || bytes.IndexByte(id, host.InvalidPayload) >= 0 {
			return fmt.Errorf("holds %v, which is no valid child of %v", b, b.Parent)
		}
	}
	return nil
}

// checkAccepted requires that a member stands by its acceptances, and decides only with a certificate.
func (s *state) checkAccepted(tx *rule.Tx) error {
	decided, first := s.decided.Get(tx), s.epoch.First
	if decided >= first {
		if own := s.chainFrom(tx, decided); len(own) > 0 && s.acceptances.Weight(tx, decided, own[0]) < paperQuorum(s) {
			return fmt.Errorf("has decided height %d, and votes for %v without a certificate", decided, own)
		}
	} else if id, signed := s.acceptances.Own(tx, first); signed && len(s.acceptances.Quorums(tx, first, paperQuorum(s))) == 0 {
		if own := s.chainFrom(tx, first); len(own) == 0 || own[0] != id {
			return fmt.Errorf("has accepted %v, and votes for %v", id, own)
		}
	}
	return nil
}

func followsCorrectMember(before, after *rule.Tx, s *state) bool {
	return s.acceptances.Weight(before, s.branches.Get(before).root.Height+1, s.branches.Get(after).root.ID) > uint64(s.epoch.Members.Total()-1)/3
}

// paperQuorum is more than two thirds of the weight. Invariants share no threshold or predicate with
// the rules, so that a mistake in one cannot hide itself.
func paperQuorum(s *state) uint64 { return uint64(s.epoch.Members.Total())*2/3 + 1 }
