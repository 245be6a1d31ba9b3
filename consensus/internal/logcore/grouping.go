package logcore

import (
	"cmp"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// With groupFrom requests in flight, further ones wait for each other for at most groupWaitMax.
const (
	groupFrom    = 16
	groupWaitMax = 5 * time.Millisecond
)

// grouping says how long requests wait for each other under one leader.
type grouping struct {
	last    time.Time     // when a group was last taken from the queue
	fastest time.Duration // that a commit has taken
	wait    time.Duration // none if it is negative
}

// noteCommit limits the wait to what load adds to a commit. A long link also keeps many requests in
// flight, but larger groups do not make it faster.
func (g *grouping) noteCommit(took time.Duration) {
	g.fastest = min(cmp.Or(g.fastest, took), took)
	g.wait = min(took-2*g.fastest, groupWaitMax) // any commit may wait for the sync before it
}

// groupReady reports whether the queued requests should go to the rules. Each group costs all members a
// message and a sync, so a busy leader waits until the group is as large as what is in flight.
func (a *applier) groupReady(tx *stm.Tx) bool {
	inFlight := len(a.pending) - a.pendingReads
	if inFlight < groupFrom {
		return true
	}
	queued := a.requests.Weight(tx)
	return queued >= min(inFlight, requestsMax) || queued > 0 && env.Reached(tx, a.groups.last.Add(a.groups.wait))
}
