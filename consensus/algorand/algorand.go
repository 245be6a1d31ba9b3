package algorand

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Committee is the expected number of seats in a step, and the number that makes a bundle.
type Committee struct{ Size, Threshold uint64 }

// Params size the committees. All replicas and verifiers need the same. The smaller a committee, or
// the closer its threshold to half its size, the likelier are two conflicting bundles.
type Params struct {
	Proposers                          uint64 // expected seats
	Soft, Cert, Next, Late, Redo, Down Committee
	NextSteps                          int // in one period, each twice as long as the one before

	// Insecure allows a Cert.Threshold below 300, for simulations. An attacker can try seeds offline
	// until its own seats make a certificate. At 300, a fifth of the weight needs over 2^128 tries.
	Insecure bool
}

// DefaultParams returns the committees of the specification.
func DefaultParams() Params {
	return Params{
		Proposers: 20, NextSteps: 24,
		Soft: Committee{2990, 2267}, Cert: Committee{1500, 1112}, Next: Committee{5000, 3838},
		Late: Committee{500, 320}, Redo: Committee{2400, 1768}, Down: Committee{6000, 4560},
	}
}

const (
	seatsMax     = 1 << 16
	nextStepsMax = 32
	certSeatsMin = 300
)

// Protocol returns Algorand with [DefaultParams]. Its name is "algorand".
//
//go:noinline
func Protocol() host.Family[*State] {
	return opaque.Family[State](newProtocol(DefaultParams()).family())
}

// Protocol returns Algorand with these committees, or host.ErrConfig. Unless they are the default,
// its name ends in their digest, so that replicas with other parameters form another network.
//
//go:noinline
func (p Params) Protocol() (host.Family[*State], error) {
	if p.Proposers < 1 || p.Proposers > seatsMax || p.NextSteps < 1 || p.NextSteps > nextStepsMax {
		return host.Family[*State]{}, fmt.Errorf("%w: algorand has %d Proposers and %d NextSteps, want 1 to %d and 1 to %d",
			host.ErrConfig, p.Proposers, p.NextSteps, seatsMax, nextStepsMax)
	}
	for _, s := range [...]step{soft, cert, next, late, redo, down} {
		if c := p.committee(s); c.Size > seatsMax || c.Threshold <= c.Size/2 || c.Threshold >= c.Size {
			return host.Family[*State]{}, fmt.Errorf("%w: algorand's committee for step %q is %+v, want Size/2 < Threshold < Size <= %d",
				host.ErrConfig, s, c, seatsMax)
		}
	}
	if p.Cert.Threshold < certSeatsMin && !p.Insecure {
		return host.Family[*State]{}, fmt.Errorf("%w: algorand's Cert.Threshold is %d; below %d certificates can be forged, so it needs Insecure",
			host.ErrConfig, p.Cert.Threshold, certSeatsMin)
	}
	f := newProtocol(p).family()
	if p != DefaultParams() {
		f.Name += fmt.Sprintf("-%.8s", chain.HashOf(fmt.Append(nil, p)))
	}
	return opaque.Family[State](f), nil
}

func (p *Params) committee(s step) Committee {
	switch s {
	case propose:
		return Committee{Size: p.Proposers}
	case soft:
		return p.Soft
	case cert:
		return p.Cert
	case late:
		return p.Late
	case redo:
		return p.Redo
	case down:
		return p.Down
	}
	return p.Next
}

// samples reports whether a committee that is drawn by lot can make a bundle.
func (p *Params) samples(total consensus.Weight) bool {
	return uint64(total) > max(p.Soft.Size, p.Cert.Size, p.Next.Size, p.Late.Size, p.Redo.Size, p.Down.Size)
}

// standard reports whether the committees are those of the specification.
func (p *Params) standard() bool {
	d := DefaultParams()
	d.Proposers, d.NextSteps, d.Insecure = p.Proposers, p.NextSteps, p.Insecure
	return *p == d
}

// weighs reports whether over two thirds of the weight make a bundle. From version 1 on, all members then
// vote: a committee with more seats than there are members saves few messages, and tolerates fewer faults.
func (p *Params) weighs(members *consensus.Set) bool {
	return !p.samples(members.Total()) || p.standard() && uint64(members.Len()) <= p.Cert.Size
}

// drawsVoters reports whether a member needs a seat to vote.
func (p *Params) drawsVoters(members *consensus.Set, version uint32) bool {
	return p.samples(members.Total()) && (version == 0 || !p.weighs(members))
}

// threshold returns the seats that make a bundle.
func (p *Params) threshold(total consensus.Weight, s step) uint64 {
	if p.samples(total) {
		return p.committee(s).Threshold
	}
	return uint64(consensus.TwoThirds(total))
}

func (p *Params) quorum(total consensus.Weight) consensus.Weight {
	if p.samples(total) && !p.standard() {
		return total - total/5
	}
	return consensus.TwoThirds(total)
}

// protocol is what all replicas and epochs share. It is immutable.
type protocol struct {
	params        Params
	recoverySteps []step // all after cert
	proposal      *host.FactKind[slot, proposal]
	vote          *host.FactKind[slot, vote]
	proofs        *canon.Codec
}

func newProtocol(params Params) *protocol {
	p := &protocol{params: params, recoverySteps: []step{late, redo, down}, proofs: canon.NewCodec(proof{}, decided{})}
	for i := range step(params.NextSteps) {
		p.recoverySteps = append(p.recoverySteps, next+i)
	}
	p.proposal = host.Facts("proposal", host.Admission[slot, proposal]{
		View: slot.view, Check: p.checkProposal, Lazy: true,
		Bodies: func(_ slot, x proposal) []chain.Hash { return []chain.Hash{x.Value.Body} },
	})
	p.vote = host.Facts("vote", host.Admission[slot, vote]{
		View: slot.view, Check: p.checkVote, Step: func(at slot) string { return at.Step.String() },
	})
	return p
}

func (p *protocol) family() host.Family[*state] {
	return host.Family[*state]{
		Name:           "algorand",
		Traits:         host.Traits{Byzantine: true, Rotates: true, AbandonsRounds: true, Keyed: true, Weighted: true, Version: 2, StrictFrom: 2, ReadyFor: 2, Quorum: p.params.quorum, SparseVotes: p.params.drawsVoters},
		Facts:          []host.Kind{p.proposal, p.vote},
		Table:          p.table,
		VerifyDecision: p.verifyDecision,
	}
}

// table lists bundles before timers, so that a replica acts on all that it has observed.
func (p *protocol) table(e host.Epoch) rule.Table[*state] {
	return rule.Table[*state]{
		Name: "algorand",
		New:  func(space *rule.Space) *state { return newState(space, p, e) },
		Rules: []rule.Rule[*state]{
			ruleLearn(), ruleNewRound(), ruleCommitment(), ruleNewPeriod(), ruleUnpin(), ruleWakeOnWork(), ruleWakeOnMessage(),
			ruleProposals(), ruleRelayFrozen(), ruleRelayStaged(), ruleCommittable(),
			ruleFiltering(), ruleCertifying(), ruleRecovery(), ruleFastRecovery(),
		},
	}
}
