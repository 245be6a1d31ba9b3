package gasper

import "github.com/synodkit/synod/consensus/rule"

// Slots cannot grow as timeouts do. If payloads take longer than a slot to travel or to execute, each
// proposer extends a fork of its own, and the backlog grows for ever. Proposers then make empty blocks until
// the backlog is gone and something is final.

const (
	backoffEpochs = 8  // after the last sign of congestion, unless a decision comes first
	backlogEpochs = 16 // an older payload that is still missing counts as lost
)

// watchCongestion runs at the start of an epoch. Withheld payloads alone cause no backoff, and neither
// does an outage.
func (s *state) watchCongestion(tx *rule.Tx) {
	if s.epoch(tx) > 1 && s.votesAreWasted(tx) && s.latePayloads(tx) > 1 {
		s.backoff.Set(tx, s.slot.Get(tx)+backoffEpochs*s.slots)
	}
}

// votesAreWasted reports whether a majority attests, and the head's chain has failed to record one in time.
func (s *state) votesAreWasted(tx *rule.Tx) bool {
	if s.isMajority(s.advance(s.head(tx), s.epoch(tx)-1).Previous.Attesters) {
		return false
	}
	var attesters memberSet
	for _, slot := range s.attestations.Slots(tx) {
		for _, a := range s.attestations.Values(tx, slot) {
			for _, v := range s.attestations.Facts(tx, slot, a) {
				attesters = attesters.with(v.Author)
			}
		}
	}
	return s.isMajority(attesters)
}

// latePayloads counts the recent blocks with a payload that are not imported a whole slot after theirs.
func (s *state) latePayloads(tx *rule.Tx) (late int) {
	blocks := s.waitingBlocks(tx)
	for _, e := range s.tree.Get(tx) {
		if e.Status == validating {
			blocks = append(blocks, e.block)
		}
	}
	for _, b := range blocks {
		if b.form() == formPayload && b.Slot >= s.epochStart(tx, backlogEpochs) && b.Slot+1 < s.slot.Get(tx) {
			late++
		}
	}
	return late
}

// backsOff reports whether a proposer should add no payload to those that await finality.
func (s *state) backsOff(tx *rule.Tx, head *entry) bool {
	return s.slot.Get(tx) < s.backoff.Get(tx) && head.Height > s.finalized(tx).Height
}
