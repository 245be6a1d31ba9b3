package pbft

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Names are what a protocol's specification calls the shared messages and rules.
type Names struct {
	Protocol string

	// The messages. Their names are signed and stored.
	Proposals, Prepares, Commits, Complaints, Reports string

	// The rules. No name may begin with another.
	Start, Learn, Wake, Build, Propose, Examine, Prepare, Commit, Decide string
	Reject, TimeOut, NoteOverdue, Complain, Join, Install, Repropose     string
}

// Policy is what the protocols do differently. Its methods are pure.
type Policy interface {
	// TurnLength returns the number of decisions after which the leader rotates. Leaders that fail then go
	// on a blacklist. With 0 a leader stays until it fails.
	TurnLength() byte
	// Binds reports whether a correct member has prepared v, and no other value can have been decided.
	Binds(r Reports, v Vote) bool
	// Unbound reports whether no value can have been decided.
	Unbound(r Reports) bool
}

// Protocol is what all replicas and epochs share.
type Protocol struct {
	names     Names
	policy    Policy
	byzantine bool

	proposal, prepare, commit *host.FactKind[host.View, Value]
	complaint                 *host.FactKind[host.View, struct{}] // about the round of its slot
	report                    *host.FactKind[host.View, Vote]     // the author's last commit before that round
	proofs                    *canon.Codec
}

// New returns a protocol. Unless it is byzantine, quorums are majorities and there are no prepares.
func New(n Names, policy Policy, byzantine bool) *Protocol {
	p := &Protocol{names: n, policy: policy, byzantine: byzantine, proofs: canon.NewCodec(Vote{})}
	votes := host.Admission[host.View, Value]{View: viewOf, Check: checkVote}
	p.proposal = host.Facts(n.Proposals, host.Admission[host.View, Value]{View: viewOf, Check: p.checkProposal, Bodies: bodiesOf})
	p.prepare, p.commit = host.Facts(n.Prepares, votes), host.Facts(n.Commits, votes)
	p.complaint = host.Facts(n.Complaints, host.Admission[host.View, struct{}]{View: viewOf, Check: checkComplaint})
	p.report = host.Facts(n.Reports, host.Admission[host.View, Vote]{View: viewOf, Check: checkReport})
	return p
}

// Family returns the protocol for the host. rules must include [Protocol.Rules].
func Family[P any](p *Protocol, rules []rule.Rule[P], extend func(*rule.Space, *State) P) host.Family[P] {
	return host.Family[P]{
		Name:           p.names.Protocol,
		Traits:         host.Traits{Byzantine: p.byzantine, TimesRequests: true, FastReads: p.byzantine, AbandonsRounds: true, Weighted: true, Version: 2, StrictFrom: 2, ReadyFor: 2},
		Facts:          []host.Kind{p.proposal, p.prepare, p.commit, p.complaint, p.report},
		VerifyDecision: p.verifyDecision,
		Table: func(e host.Epoch) rule.Table[P] {
			declare := func(space *rule.Space) P { return extend(space, newState(space, p, e)) }
			return rule.Table[P]{Name: p.names.Protocol, New: declare, Rules: rules}
		},
	}
}

// Rules returns the shared rules. Repropose precedes Build, so that a leader who may do either keeps
// the value in flight.
func (p *Protocol) Rules() []rule.Rule[*State] {
	n := p.names
	rules := []rule.Rule[*State]{
		ruleLearn(n.Learn), ruleStart(n.Start), ruleWake(n.Wake), ruleDecide(n.Decide),
		ruleNoteOverdue(n.NoteOverdue), ruleComplain(n.Complain), ruleTimeOut(n.TimeOut), ruleJoin(n.Join), ruleInstall(n.Install),
		ruleRepropose(n.Repropose), ruleBuild(n.Build), rulePropose(n.Propose), ruleExamine(n.Examine), rulePrepare(n.Prepare),
	}
	if p.byzantine {
		rules = append(rules, ruleReject(n.Reject), ruleCommit(n.Commit))
	}
	return rules
}

// Thresholds are the weights that the rules wait for.
type Thresholds struct {
	Quorum  uint64 // any two such sets share a correct member
	Witness uint64 // such a set has a correct member
}

func (p *Protocol) thresholds(members *consensus.Set) Thresholds {
	total := members.Total()
	if p.byzantine {
		return Thresholds{uint64(consensus.TwoThirds(total)), uint64(consensus.OneThird(total))}
	}
	return Thresholds{uint64(consensus.Majority(total)), 1}
}
