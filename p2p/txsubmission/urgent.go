package txsubmission

import (
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const (
	// urgentInterval is the mean time between the answers that a steady stream of urgent transactions causes.
	urgentInterval = 40 * time.Millisecond
	// urgentBurst is how far a session may run ahead of that pace, so that a few transactions in a row do not wait.
	urgentBurst = 8 * urgentInterval
)

// urgentPace groups the announcements of a stream of urgent transactions. A round takes four messages
// with each peer, which cost more than all other work for one transaction. The peer can also verify
// the signatures of a group together.
//
// The pace only decides when a server's rest ends early. It does not limit the throughput, since no
// rest follows an answer of windowMin IDs.
type urgentPace struct {
	next   time.Time  // when the next urgent answer is due; it lags by at most urgentBurst
	newest chain.Hash // the last ID of the last urgent answer
}

// allows reports whether urgent transactions may be announced now.
func (p *urgentPace) allows(tx *stm.Tx, src Source) bool {
	if env.Reached(tx, p.next) {
		return true
	}
	// A client that waits for each transaction's block has nothing to group, and must not be slowed.
	_, pending := src.Bytes(tx, p.newest)
	return !pending
}

// announced counts an urgent answer, given its last ID.
func (p *urgentPace) announced(now time.Time, newest chain.Hash) {
	p.newest = newest
	if earliest := now.Add(-urgentBurst); p.next.Before(earliest) {
		p.next = earliest
	}
	if p.next.After(now) { // answers that did not wait leave no debt
		p.next = now
	}
	p.next = p.next.Add(urgentInterval)
}
