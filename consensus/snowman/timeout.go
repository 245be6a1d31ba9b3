package snowman

import (
	"time"

	"github.com/synodkit/synod/consensus/rule"
)

// backoff lengthens the timeout of queries where answers come late (AdaptiveTimeoutManager). With a
// fixed one, no poll would ever count a member whose round trip is longer.
type backoff struct {
	Doublings int
	TimedOut  uint64 // the last batch that did
	Doubled   uint64 // the batch that was open at the last doubling
}

const (
	doublingsMax = 4
	halveEvery   = 16 // heights
)

func (s *state) queryTimeout(tx *rule.Tx) time.Duration {
	return s.timeout << s.backoff.Get(tx).Doublings
}

func (s *state) noteTimeout(tx *rule.Tx) {
	b := s.backoff.Get(tx)
	b.TimedOut = s.batch.Get(tx).Number
	s.backoff.Set(tx, b)
}

// noteLateAnswer takes the answer of a benched member. A member that is down sends none.
func (s *state) noteLateAnswer(tx *rule.Tx, batch uint64) {
	if b := s.backoff.Get(tx); batch > b.Doubled && batch <= b.TimedOut {
		s.setDoublings(tx, backoff{min(b.Doublings+1, doublingsMax), b.TimedOut, s.batch.Get(tx).Number})
	}
}

func (s *state) relaxTimeout(tx *rule.Tx, applied uint64) {
	if b := s.backoff.Get(tx); b.Doublings > 0 && applied%halveEvery == 0 {
		b.Doublings--
		s.setDoublings(tx, b)
	}
}
