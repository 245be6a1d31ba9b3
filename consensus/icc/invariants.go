package icc

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// invariant sees all that was ever signed, so it covers certificates that no replica has assembled.
func invariant(tx *rule.Tx, members []*state) (err error) {
	s, last := members[0], uint64(0)
	for _, m := range members {
		last = max(last, m.height(tx))
	}
	for height := s.epoch.First; height <= last; height++ {
		for _, b := range s.finalizations.Quorums(tx, height, s.quorum) {
			if all := s.notarized(tx, height); !slices.Equal(all, []block{b}) {
				return fmt.Errorf("%v is finalized, and the notarized blocks are %v", b, all)
			}
		}
	}
	for _, m := range members {
		err = cmp.Or(err, m.checkShares(tx), m.checkKey(tx))
	}
	return err
}

// checkShares requires that the replica keeps the promise of a finalization share, and makes and
// notarizes only valid children of notarized blocks.
func (s *state) checkShares(tx *rule.Tx) error {
	self, height := s.epoch.Self, s.height(tx)
	if b, signed := s.finalizations.Own(tx, height); signed {
		return fmt.Errorf("%v has finalized %v, and may still notarize at that height", self, b)
	}
	if b, signed := s.finalizations.Own(tx, height-1); signed && s.signedRival(tx, b) {
		return fmt.Errorf("%v has finalized %v, and notarized another block", self, b)
	}
	blocks := s.proposals.By(tx, self, height)
	for maker := range s.members {
		blocks = append(blocks, s.notarizations.By(tx, self, origin{height, maker})...)
	}
	for _, b := range blocks {
		parent, known := s.parent(tx, b)
		switch payload := b.Body[2*height-1]; {
		case !known || payload == 0 || payload == host.InvalidPayload:
			return fmt.Errorf("%v has signed %v, which is no valid child of a notarized block", self, b)
		case b.Key != parent.Key && len(s.supported(tx, height)) == 0:
			return fmt.Errorf("%v has signed %v, whose key no quorum supports", self, b)
		}
	}
	return nil
}

// checkKey requires that the replica has the final key, reveals no beacon early, and ranks by the true one.
func (s *state) checkKey(tx *rule.Tx) error {
	self, height, key := s.epoch.Self, s.height(tx), s.key.Get(tx)
	if own, signed := s.transcripts.Own(tx, height); signed {
		if err := s.checkTranscript(s.epoch, rule.Fact[uint64, threshold.Sharing]{Slot: height, Value: own}); err != nil {
			return fmt.Errorf("%v supports a transcript that others refuse: %w", self, err)
		}
	}
	switch beacon := s.turn.Get(tx).Beacon; {
	case key.ID() != s.final.Get(tx).Key:
		return fmt.Errorf("%v lacks the transcript of its final block", self)
	case s.shared.Get(tx) > height+1:
		return fmt.Errorf("%v has shared beacon %d at height %d", self, s.shared.Get(tx), height)
	case beacon != "" && key != "" && !s.scheme.Verify(s.decodeKey(s.epoch, key).Sum, threshold.Whole, beaconMessage(s.epoch, height), string(beacon)):
		return fmt.Errorf("%v ranks height %d by a false beacon", self, height)
	}
	return nil
}
