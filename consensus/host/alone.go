package host

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
)

// Rules report a new round at once, but a decision only when it is on the disk. A member that is a
// quorum by itself waits for nobody else. It would go through dozens of rounds during one write,
// for work that is already decided. So after each Work, its host looks for more only when it has
// received all that the rules had said at their next idle report.

// outputMark is sent to the rules, and comes back behind all that they said before.
type outputMark struct{}

// markState follows the one mark between two Works. If every idle report sent a mark, rounds that
// are shorter than a write would hold Work back for ever.
type markState uint8

const (
	markUnsent markState = iota
	markAwaited
	markReturned
)

// ruleReturnMark is added to every table that a host runs.
func ruleReturnMark[P any]() rule.Rule[P] {
	return rule.On("host: return a mark",
		func(*rule.Tx, P, outputMark) bool { return true },
		func(tx *rule.Tx, _ P, m outputMark) { tx.Send(rule.Host, m) })
}

// mayOutrunDisk reports whether rounds can follow each other without a decision or another member.
func (h *runner) mayOutrunDisk() bool {
	members, e := h.tip.set(), h.gate.epoch
	return h.entered.Height == 0 && h.config.Work != nil && h.config.Empty != 0 &&
		e.Voting() && members.At(int(e.Self)).Weight >= consensus.TwoThirds(members.Total())
}

// awaitOutput keeps Work from idle rules until their earlier messages have arrived.
func (h *runner) awaitOutput() {
	if h.mark == markUnsent && h.mayOutrunDisk() {
		h.mark = markAwaited
		h.post(rule.Host, outputMark{})
	}
}
