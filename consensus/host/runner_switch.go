package host

import (
	"context"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
)

// A replica switches to a newer version by reopening its table. For the rules that is a restart. The
// application, the bodies and the received facts stay.

// maySwitch reports whether neither a job nor a decision refers to this runner's components.
func (h *runner) maySwitch() bool { return !h.over && h.task.free() && !h.decider.decided() }

func (h *runner) endForSwitch() {
	h.over, h.switched, h.inherited = true, true, slices.Clone(h.gate.Held())
	h.rules.drop(h.rules.len())
}

// inheritFacts gives the reopened rules the facts of others. They are in the journal already.
func (h *runner) inheritFacts(ctx context.Context) {
	for _, old := range h.inherited {
		f := h.family.describeFact(old.Fact) // the transports still read the old one
		if rule.Peer(f.Author) != h.epoch.Self && !h.gate.Outdated(f) && h.gate.Find(f) == nil {
			h.facts.accept(ctx, f)
		}
	}
	h.inherited = nil
}
