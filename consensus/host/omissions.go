package host

import (
	"reflect"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/rule"
)

// omissions names a rule or trait that a protocol lacks, for Status.Waiting. A protocol may ignore
// messages on purpose, so nothing is refused, and each decision of the rules clears the suspicion.
type omissions struct {
	traits Traits
	self   rule.Peer
	takes  struct{ built, validated, work, learned, applied bool } // the table has a rule for it

	found string

	// What the rules have sent since they were opened.
	entered, built, validated bool
	view                      View
	decided                   uint64 // the highest height
	rounds, led               int    // without any decision
}

// silentRounds is after how many rounds without any decision an unused request counts as missing.
const silentRounds = 8

func newOmissions(rules []rule.Rule[any], traits Traits, self rule.Peer) *omissions {
	takes := func(message any) bool {
		return slices.ContainsFunc(rules, func(r rule.Rule[any]) bool { return r.Takes(reflect.TypeOf(message)) })
	}
	o := &omissions{traits: traits, self: self}
	o.takes.built, o.takes.validated, o.takes.work = takes(Built{}), takes(Validated{}), takes(Work{})
	o.takes.learned, o.takes.applied = takes(Learned{}), takes(Applied{})
	if !takes(struct{}{}) { // a rule for all messages expects none in particular
		o.note(takes(Tick{}) && !traits.Ticks, "host.Tick, which needs Traits.Ticks")
		o.note(takes(Selected{}) && !traits.Gadget, "host.Selected, which needs Traits.Gadget")
	}
	o.note(traits.Ticks && !takes(Tick{}), "a rule that takes host.Tick")
	o.note(traits.Gadget && !takes(Selected{}), "a rule that takes host.Selected")
	return o
}

// note keeps the first finding, since later ones may follow from it.
func (o *omissions) note(missing bool, what string) {
	if missing && o.found == "" {
		o.found = what
	}
}

// sent looks at a message from the rules to the host.
func (o *omissions) sent(message any, applied uint64) {
	switch m := message.(type) {
	case Entered:
		o.note(m.Idle && !o.takes.work && !o.traits.Gadget, "a rule that takes host.Work") // Selected wakes a gadget
		if m.View != o.view {
			o.rounds++
			if m.Leader == int(o.self) {
				o.led++
			}
		}
		o.entered, o.view = true, m.View
	case Build:
		o.built = true
		o.note(!o.takes.built, "a rule that takes host.Built")
		o.checkParent(m.Height, m.Parent, applied)
	case Validate:
		o.validated = true
		o.note(!o.takes.validated, "a rule that takes host.Validated")
		o.checkParent(m.Height, m.Parent, applied)
	case Prefer:
		o.note(!o.traits.Speculates, "Traits.Forks, which host.Prefer needs")
	case Decide:
		if m.Height > o.decided {
			o.decided, o.found = m.Height, ""
		}
	}
}

// checkParent notes a request on an undecided parent, unless the traits allow one.
func (o *omissions) checkParent(height uint64, parent chain.Hash, applied uint64) {
	undecided := parent != chain.Hash{} && height > max(applied, o.decided)+1
	allowed := o.traits.Speculates || o.traits.Merges // with Merges, the position is ignored
	o.note(undecided && !allowed, "Traits.Speculates, which a body on an undecided parent needs")
}

// applied notes a decision in the log. It is learned unless the rules have made it since they were opened.
func (o *omissions) applied(learned bool) {
	o.rounds, o.led = 0, 0
	o.note(!o.takes.applied && o.view.Height > 0, "a rule that takes host.Applied")
	o.note(!o.takes.learned && learned && o.traits.Speculates, "a rule that takes host.Learned")
}

// missing returns what the replica waits for, or "". Unless a message has shown an omission, it
// guesses from the first step towards a decision that the rules have never taken.
func (o *omissions) missing() string {
	switch {
	case o.found != "":
		return o.found
	case o.decided > 0: // the rules have all that a decision takes
		return ""
	case o.traits.Ticks: // slots pass without any quorum, so their number shows nothing
		return ""
	case !o.entered && !o.takes.applied:
		return "a rule that takes host.Applied and sends host.Entered"
	case !o.entered:
		return "the rules to send host.Entered"
	case o.rounds < silentRounds: // correct rules lose a few rounds too
		return ""
	case o.traits.Gadget: // it builds nothing
		return ""
	case !o.built && o.led > 1: // only a leader builds; waiting for its second turn is a chosen margin
		return "the rules to send host.Build"
	case o.built && !o.validated && o.takes.validated: // the table expects an answer, and never asks
		return "the rules to send host.Validate"
	case o.built && o.rounds >= 4*silentRounds: // a round may end with fewer votes than a decision needs
		return "a quorum that can decide, or for the rules to send host.Decide"
	}
	return ""
}
