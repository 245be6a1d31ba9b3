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
		for _, b := range s.finalizations.Quorums(tx, height, paperQuorum(s)) {
			if all := withQuorum(tx, s, height); !slices.Equal(all, []block{b}) {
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
	if b, signed := s.finalizations.Own(tx, height-1); signed && slices.ContainsFunc(sharesOf(tx, s, b.Height), func(other block) bool { return other != b }) {
		return fmt.Errorf("%v has finalized %v, and notarized another block", self, b)
	}
	for _, b := range append(s.proposals.By(tx, self, height), sharesOf(tx, s, height)...) {
		parents := append(withQuorum(tx, s, height-1), genesis(s.epoch))
		parent := slices.IndexFunc(parents, func(p block) bool { return p.Height+1 == height && p.ID() == b.Parent })
		switch payload := b.Body[2*height-1]; {
		case parent < 0 || payload == 0 || payload == host.InvalidPayload:
			return fmt.Errorf("%v has signed %v, which is no valid child of a notarized block", self, b)
		case b.Key != parents[parent].Key && !keyHasQuorum(tx, s, b):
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

// paperQuorum is more than two thirds of the weight. Invariants share no threshold or predicate with
// the rules, so that a mistake in one cannot hide itself.
func paperQuorum(s *state) uint64 { return uint64(s.epoch.Members.Total())*2/3 + 1 }

// originsAt returns the makers, of any attempt, for which a correct member has a share at a height.
func originsAt(tx *rule.Tx, s *state, height uint64) []origin {
	return slices.DeleteFunc(s.notarizations.Slots(tx), func(o origin) bool { return o.Height != height || o == retryMark(height).origin })
}

// withQuorum returns the notarized blocks of a height.
func withQuorum(tx *rule.Tx, s *state, height uint64) (blocks []block) {
	for _, o := range originsAt(tx, s, height) {
		blocks = append(blocks, s.notarizations.Quorums(tx, o, paperQuorum(s))...)
	}
	return blocks
}

// sharesOf returns the blocks of a height for which the replica has signed a notarization share.
func sharesOf(tx *rule.Tx, s *state, height uint64) (blocks []block) {
	for _, o := range originsAt(tx, s, height) {
		blocks = append(blocks, s.notarizations.By(tx, s.epoch.Self, o)...)
	}
	return blocks
}

// keyHasQuorum reports whether a quorum has supported the transcript that b names.
func keyHasQuorum(tx *rule.Tx, s *state, b block) bool {
	return slices.ContainsFunc(s.transcripts.Slots(tx), func(height uint64) bool {
		return slices.ContainsFunc(s.transcripts.Quorums(tx, height, paperQuorum(s)), func(t threshold.Sharing) bool { return t.ID() == b.Key })
	})
}
