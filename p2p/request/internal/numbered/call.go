package numbered

import (
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Outcome is how a call has ended for its caller.
type Outcome struct {
	Peer   p2p.PeerID
	Err    error
	Unsent bool // no byte of the question has been written, and none will be
	answer *assembly
	before *Outcome // in its round
}

// Answer returns the encoded answer of an outcome without an error.
func (o Outcome) Answer() []byte { return o.answer.bytes() }

// call is a question to one peer. It waits in the lobby, is open at a client, or has ended.
type call struct {
	round    *round
	peer     p2p.PeerID
	question message
	load     load
	state    stm.Var[callState]
	written  stm.Var[time.Time] // zero until the writer has taken the whole question, or the Cancel
	flushed  stm.Var[time.Time] // zero until the write of that has returned; a tap or a slow link may hold it
	finished stm.Var[bool]      // its caller has an outcome or has left; the call may still be open
}

// callState says where a call is, until it has ended.
type callState struct {
	ticket uint64 // in the lobby, or 0

	client *client // nil unless the call is open
	number uint64
	opened time.Time
	crowd  int       // see sample
	answer *assembly // nil until it begins

	postponed bool     // its caller has left before its question has begun
	decline   *message // nil unless its answer is declined
	cancel    *message // nil unless the call is cancelled
}

// finish gives the caller an outcome, unless it has one or has left.
func (k *call) finish(tx *stm.Tx, o Outcome) {
	if k.finished.Get(tx) {
		return
	}
	k.finished.Set(tx, true)
	o.Peer, o.before = k.peer, k.round.outcomes.Get(tx)
	k.round.outcomes.Set(tx, &o)
}

// giveUp fails a call that has no outcome yet. It is withdrawn if none of it has been written.
func (k *call) giveUp(tx *stm.Tx, l *lobby, err error) {
	if k.finished.Get(tx) {
		return
	}
	unsent := !k.question.begun(tx)
	k.finish(tx, Outcome{Err: err, Unsent: unsent})
	k.leave(tx, l, unsent)
}

// leave parts an unfinished call from its caller. One that is open goes on, unless it is withdrawn.
// One that waits is always dropped, since only their callers bound the lobby's calls.
func (k *call) leave(tx *stm.Tx, l *lobby, withdraw bool) {
	k.finished.Set(tx, true)
	switch s := k.state.Get(tx); {
	case s.client == nil:
		l.remove(tx, s.ticket, k)
	case withdraw:
		s.client.close(tx, k)
	default:
		s.client.abandon(tx, s.number, k)
	}
	l.admit(tx, k.peer)
}
