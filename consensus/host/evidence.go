package host

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// Evidence is two signed facts that no correct member says both. [Verifier.Evidence] checks it.
type Evidence struct {
	Offender      consensus.ID
	First, Second []byte
	Place         string // for people; not verified
}

const evidenceEpochs = 256

// evidenceAge returns for how many epochs after its own a body may carry evidence.
func evidenceAge(version uint32) uint64 {
	if version == 0 {
		return 0
	}
	return evidenceEpochs
}

func (p *family) verifyEvidence(e Evidence, verify consensus.Verifier) error {
	first, errFirst := p.Format.DecodeFact(e.First)
	second, errSecond := p.Format.DecodeFact(e.Second)
	if err := errors.Join(errFirst, errSecond); err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrEvidence, err)
	}
	return p.verifyOffence(e.Offender, [2]wire.Fact{first, second}, verify)
}

func (p *family) verifyOffence(by consensus.ID, facts [2]wire.Fact, verify consensus.Verifier) error {
	if a, b := p.describeFact(facts[0]), p.describeFact(facts[1]); !gate.Conflicting(a, b) {
		return fmt.Errorf("%w: %v and %v do not conflict", consensus.ErrEvidence, a, b)
	}
	if bad := verify([]consensus.Claim{p.claim(by, facts[0]), p.claim(by, facts[1])}); len(bad) > 0 {
		return fmt.Errorf("%w: %d signatures are not by %v", consensus.ErrEvidence, len(bad), by)
	}
	return nil
}

// offender returns the member of t's epoch against whom the facts are evidence. Facts of an earlier epoch
// have the number that the member has now. The result does not depend on the version that is running.
func (p *family) offender(t decisions.Tip, facts [2]wire.Fact, verify consensus.Verifier) (consensus.Member, error) {
	if f := facts[0]; f.Epoch > t.Epoch || t.Epoch-f.Epoch > evidenceAge(p.traits.Version) || f.Author >= t.Members().Len() {
		return consensus.Member{}, fmt.Errorf("%w: member %d of epoch %d, and epoch %d has %d", consensus.ErrEvidence, f.Author, f.Epoch, t.Epoch, t.Members().Len())
	}
	m := t.Members().At(facts[0].Author)
	return m, p.verifyOffence(m.ID, facts, verify)
}

// faulty returns the members against whom the decision after t has evidence.
func (p *family) faulty(t decisions.Tip, d *decisions.Decision, verify consensus.Verifier) (members []consensus.Member) {
	for _, b := range d.Decoded {
		for _, e := range b.Evidence {
			if m, err := p.offender(t.InEraOf(d), e, verify); err == nil && !slices.Contains(members, m) {
				members = append(members, m)
			}
		}
	}
	return members
}

// EvidencePosition verifies e like [Verifier.Evidence], and returns the epoch's number and the height
// for which the offender has signed. The height is 0 if the facts name only a round.
func (v *Verifier) EvidencePosition(e Evidence) (epoch, height uint64, _ error) {
	if err := v.Evidence(e); err != nil {
		return 0, 0, err
	}
	fact, _ := verifierFamily(v).Format.DecodeFact(e.First) // it has just been verified
	return wire.EpochNumber(fact.Epoch), verifierFamily(v).describeFact(fact).View.Height, nil
}
