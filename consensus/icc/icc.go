package icc

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// Protocol returns Internet Computer Consensus. Its name is "icc".
//
//go:noinline
func Protocol() host.Family[*State] {
	return opaque.Family[State](newProtocol(threshold.BLS()).family())
}

// protocol is what all replicas and epochs share.
type protocol struct {
	scheme   *threshold.Scheme
	packages *canon.Codec
	keys     *canon.Codec // see sharedKey

	// A slot is a height, unless it says otherwise.
	proposal, finalization *host.FactKind[uint64, block]
	notarization           *host.FactKind[origin, block]
	beaconShare            *host.FactKind[uint64, signature]
	transcript             *host.FactKind[uint64, threshold.Sharing]
	dealing                *host.FactKind[setupSlot, threshold.Sharing] // by the number of open shares
	complaint              *host.FactKind[setupSlot, struct{}]          // by dealer
}

func newProtocol(scheme *threshold.Scheme) *protocol {
	p := &protocol{scheme: scheme, packages: canon.NewCodec(catchUpPackage{}), keys: canon.NewCodec(struct{}{}, sharedKey{})}
	p.proposal = host.Facts("proposal", host.Admission[uint64, block]{
		View: proposalView, Check: p.checkProposal,
		Lazy: true, // every member has a rank at every height: see ruleValidator
		Bodies: func(slot uint64, b block) []chain.Hash {
			if _, attempt := splitSlot(slot); attempt > 0 { // earlier releases would fetch it before that attempt has begun
				return nil
			}
			return []chain.Hash{b.Body}
		},
	})
	p.notarization = host.Facts("notarization", host.Admission[origin, block]{
		View:  func(o origin) host.View { return chainrules.Position(o.Height) },
		Check: checkNotarization,

		// A share for each maker in 16 attempts, or for two makers in all of them.
		FactsMax: func(members, _ int) int { return 16*members + 2*attemptsMax },
	})
	p.finalization = host.Facts("finalization", host.Admission[uint64, block]{
		View: chainrules.Position,
		Check: func(e host.Epoch, f rule.Fact[uint64, block]) error {
			return checkBlock(e, origin{f.Slot, f.Value.Maker}, f.Value)
		},
	})
	p.beaconShare = host.Facts("beacon", host.Admission[uint64, signature]{View: chainrules.Position, Check: p.checkBeaconShare})
	p.transcript = host.Facts("transcript", host.Admission[uint64, threshold.Sharing]{View: chainrules.Position, Check: p.checkTranscript})
	p.dealing = host.Facts("dealing", host.Admission[setupSlot, threshold.Sharing]{View: setupSlot.view, Check: p.checkDealing})
	p.complaint = host.Facts("complaint", host.Admission[setupSlot, struct{}]{View: setupSlot.view, Check: checkComplaint})
	return p
}

func (p *protocol) family() host.Family[*state] {
	return host.Family[*state]{
		Name:           "icc",
		Traits:         host.Traits{Byzantine: true, Rotates: true, AbandonsRounds: true, Speculates: true, Keyed: true, Weighted: true, Version: 2, StrictFrom: 2, ReadyFor: 2},
		Facts:          []host.Kind{p.proposal, p.notarization, p.finalization, p.beaconShare, p.transcript, p.dealing, p.complaint},
		Table:          p.table,
		VerifyDecision: p.verifyDecision,
		Recover:        recoverState,
	}
}

// table lists certificates before timers and proposals, so that a replica that is behind reaches
// the newest height before it acts in one.
func (p *protocol) table(e host.Epoch) rule.Table[*state] {
	return rule.Table[*state]{
		Name: "icc",
		New:  func(space *rule.Space) *state { return newState(space, p, e) },
		Rules: []rule.Rule[*state]{
			ruleCatchUp(), rulePurger(), ruleFinalizer(), ruleNotarized(), ruleFinalized(),
			ruleBeaconMaker(), ruleBeaconAggregator(), ruleWakeOnWork(), ruleWake(), ruleRankDelay(),
			ruleValidator(), ruleValidated(), ruleNotary(), ruleBlockMaker(), rulePropose(),
			ruleDeal(), ruleOffer(), ruleSupport(),
		},
	}
}
