package host

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
)

// Rules report a new round at once, but a decision only when it is on the disk. A member that is a
// quorum by itself waits for nobody else. It would go through dozens of rounds during one write,
// for work that is already decided. So its host looks for work only after it has received all that
// the rules had said when they became idle.

// outputMark is sent to the rules, and comes back behind all that they said before. It is numbered.
type outputMark uint64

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
	h.marksSent++
	h.post(rule.Host, h.marksSent)
}
