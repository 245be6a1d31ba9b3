// Package pace says how long a round must last for its proposer to wait for signatures. The node and
// the command synod-abci both derive a default timeout from that.
package pace

import (
	"cmp"
	"time"

	"github.com/synodkit/synod/consensus/host"
)

// DefaultCommitWait is the value of a zero abci.Config.CommitWait.
const DefaultCommitWait = time.Second

// CommitTimeout returns the least timeout within which a proposer can wait for commitWait. With a shorter
// one, a validator that withholds its signature takes the turns of others. p may be nil.
func CommitTimeout(p host.Protocol, commitWait time.Duration) time.Duration {
	commitWait = cmp.Or(commitWait, DefaultCommitWait)
	if competes(p) {
		return 4 * commitWait
	}
	return 2 * commitWait
}

// competes reports whether proposers compete by lot. They can wait only briefly, and then enter with a
// filler. A validator that withholds its signature meanwhile has the only real block.
func competes(p host.Protocol) bool {
	if p == nil {
		return false
	}
	_, traits := p.Describe()
	return traits.Keyed && !traits.Speculates
}

// AtMost returns timeout, or timeoutMax if that is set and lower.
func AtMost(timeout, timeoutMax time.Duration) time.Duration {
	return min(timeout, cmp.Or(timeoutMax, timeout))
}
