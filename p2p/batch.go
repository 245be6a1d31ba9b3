package p2p

import (
	"slices"
	"time"

	"github.com/synodkit/synod/p2p/table"
)

// batchTimeMax is how long sent messages wait for further ones, unless the table's limits are shorter.
const batchTimeMax = 100 * time.Millisecond

// batch bounds how long the messages of a pipeline stay unwritten. Recv does not wait while the
// peer's next message is buffered, so they would otherwise stay until the peer's time limit has passed.
// It needs no timer, because Recv checks it. A quick answer can therefore wait for one slow request behind it.
type batch struct {
	limit time.Duration // 0 if the table pipelines nothing
	began time.Duration // on the monotonic clock
}

// batchLimit returns a small part of the least time limit that the peer holds role to.
func batchLimit(p *table.Protocol, role table.Agency) time.Duration {
	if !slices.ContainsFunc(p.Messages, func(m table.MessageSpec) bool { return m.Pipeline.High > 0 }) {
		return 0
	}
	peer := table.Initiator + table.Responder - role
	return min(batchTimeMax, tick(p, peer))
}

// beginBatch is called after each read from the stream, before which all was written.
func (s *Session) beginBatch() {
	if s.batch.limit > 0 { // other sessions need not pay for the clock
		s.batch.began = s.reads.clock.Elapsed()
	}
}

// writeOverdue writes the buffered messages if their batch has reached its time limit.
func (s *Session) writeOverdue() error {
	now := s.reads.clock.Elapsed()
	if now-s.batch.began < s.batch.limit {
		return nil
	}
	s.batch.began = now
	return s.write(s.writable())
}
