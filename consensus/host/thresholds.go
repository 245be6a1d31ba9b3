package host

import (
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/gate"
)

// withDefaults is the only place where the host names a fault threshold.
func (t Traits) withDefaults() Traits {
	t.Speculates = t.Speculates || t.Forks
	quorum, witness := consensus.Majority, func(consensus.Weight) consensus.Weight { return 1 }
	if t.Byzantine {
		quorum, witness = consensus.TwoThirds, consensus.OneThird
	}
	if t.Quorum == nil {
		t.Quorum = quorum
	}
	if t.Witness == nil {
		t.Witness = witness
	}
	return t
}

// WitnessWeight returns Witness of total, or its default if it is nil. The result is at least 1.
func (t Traits) WitnessWeight(total consensus.Weight) consensus.Weight {
	return max(t.withDefaults().Witness(max(total, 1)), 1)
}

// WithTraits returns the epoch with the thresholds of a protocol, which [FactKind.Pool] needs. The host
// and package assure call it. An epoch that is made without it has the defaults of a Byzantine protocol.
func (e Epoch) WithTraits(t Traits) Epoch {
	t = t.withDefaults()
	total := e.Members.Total()
	quorum, witness := t.Quorum(total), t.Witness(total)
	// A live protocol tolerates no more faulty weight than total-quorum, and its smallest certificate may
	// have just one correct vote more than that. Admitting a vote takes no trust, so the lower bound is safe.
	e.thresholds = gate.Thresholds{Quorum: quorum, Witness: witness, Backing: min(witness, total-min(quorum, total)+1)}
	return e
}

func (e Epoch) weights() gate.Thresholds {
	if e.thresholds == (gate.Thresholds{}) {
		e = e.WithTraits(Traits{Byzantine: true})
	}
	return e.thresholds
}

// checkWitness refuses a threshold that nobody is needed for, or that cannot be reached.
func (p *family) checkWitness(members *consensus.Set) error {
	if total := members.Total(); p.traits.Witness(total) < 1 || p.traits.Witness(total) > total {
		return fmt.Errorf("%w: Traits.Witness of %s is %d, it must be from 1 to the total weight, %d", ErrConfig, p.name, p.traits.Witness(total), total)
	}
	return nil
}
