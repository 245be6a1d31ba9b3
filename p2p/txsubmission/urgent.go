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
	// urgentShare limits a wait to this part of the time that transactions spend in the source anyway.
	// Where blocks come quickly, a wait of urgentInterval would make a transaction miss its block.
	urgentShare = 4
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

	sample  chain.Hash    // an earlier such ID, which shows how long transactions stay in the source
	sampled time.Time     // when the sample was announced
	stay    time.Duration // about how long the previous sample stayed
	latest  time.Time     // when the wait ends because of urgentShare
}

// allows reports whether urgent transactions may be announced now.
func (p *urgentPace) allows(tx *stm.Tx, src Source) bool {
	if env.Reached(tx, p.next) || env.Reached(tx, p.latest) {
		return true
	}
	// A client that waits for each transaction's block has nothing to group, and must not be slowed.
	_, pending := src.Bytes(tx, p.newest)
	return !pending
}

// hasDrained reports whether a block has taken announced transactions. It asks for the newest one too,
// because the sample may be one that no block takes.
func (p *urgentPace) hasDrained(tx *stm.Tx, src Source) bool {
	_, hasNewest := src.Bytes(tx, p.newest)
	_, hasSample := src.Bytes(tx, p.sample)
	return !hasNewest || !hasSample
}

// announced counts an urgent answer, given its last ID and the result of hasDrained before it.
func (p *urgentPace) announced(now time.Time, newest chain.Hash, drained bool) {
	p.newest = newest
	age := min(now.Sub(p.sampled), urgentShare*urgentInterval)
	if drained {
		p.sample, p.sampled, p.stay = newest, now, age
	}
	p.latest = now.Add(max(p.stay, age) / urgentShare)
	if earliest := now.Add(-urgentBurst); p.next.Before(earliest) {
		p.next = earliest
	}
	if p.next.After(now) { // answers that did not wait leave no debt
		p.next = now
	}
	p.next = p.next.Add(urgentInterval)
}
