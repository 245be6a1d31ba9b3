package host

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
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

// offence is evidence that waits for a body of this replica to carry it to the application.
type offence struct {
	facts [2]wire.Fact
	tries int
}

// offenceTriesMax bounds the bodies that carry one offence. A replica that started from a checkpoint
// does not know of earlier accusations, and the others refuse a body that repeats one.
const offenceTriesMax = 8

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

// offender returns the member of t's epoch against whom the facts are evidence.
func (p *family) offender(t decisions.Tip, facts [2]wire.Fact, verify consensus.Verifier) (consensus.Member, error) {
	if f := facts[0]; f.Epoch != t.Epoch || f.Author >= t.Members().Len() {
		return consensus.Member{}, fmt.Errorf("%w: member %d of epoch %d, and epoch %d has %d", consensus.ErrEvidence, f.Author, f.Epoch, t.Epoch, t.Members().Len())
	}
	m := t.Members().At(facts[0].Author)
	return m, p.verifyOffence(m.ID, facts, verify)
}

// faulty returns the members against whom the decision after t has evidence.
func (p *family) faulty(t decisions.Tip, d *decisions.Decision, verify consensus.Verifier) (members []consensus.Member) {
	for _, b := range d.Decoded {
		for _, e := range b.Evidence {
			if m, err := p.offender(t, e, verify); err == nil && !slices.Contains(members, m) {
				members = append(members, m)
			}
		}
	}
	return members
}

// evidencePool reports each offender of an epoch once, and keeps the evidence until a body carries it.
type evidencePool struct {
	family *family
	config *Config
	gate   *gate.Gate
	log    *decisions.Log
	report *reporter

	offences []*offence
}

func (p *evidencePool) memberID(i int) consensus.ID { return p.log.Tip().Members().At(i).ID }

func (p *evidencePool) detectOffence(ctx context.Context, f *gate.Fact) {
	if rival := p.gate.Rival(f); rival != nil {
		p.reportOffence(ctx, [2]wire.Fact{rival.Fact, f.Fact})
	}
}

// reportOffence takes verified evidence, once for each offender.
func (p *evidencePool) reportOffence(ctx context.Context, facts [2]wire.Fact) {
	f, format := p.family.describeFact(facts[1]), p.family.Format
	if !p.gate.AddOffender(f.Author) {
		return
	}
	p.offences = append(p.offences, &offence{facts: facts})
	p.report.Stats.Offences++
	p.report.emit(ctx, Event{Kind: EventOffence, Member: p.memberID(f.Author), Step: f.Step()})
	if p.config.Evidence != nil {
		p.config.Evidence(ctx, Evidence{p.memberID(f.Author), format.EncodeFact(facts[0]), format.EncodeFact(facts[1]), f.Place()})
	}
}

// reportDecidedOffences reports the evidence in a decision that this replica has not seen itself.
func (p *evidencePool) reportDecidedOffences(ctx context.Context, d *decisions.Decision) {
	for _, b := range d.Decoded {
		for _, e := range b.Evidence {
			if _, err := p.family.offender(p.log.Tip(), e, p.report.verify); err == nil {
				p.reportOffence(ctx, e)
			}
		}
	}
}

func accuses(evidence [][2]wire.Fact, member int) bool {
	return slices.ContainsFunc(evidence, func(e [2]wire.Fact) bool { return e[0].Author == member })
}

// accused reports whether the chain up to the end of pending has evidence against a member.
func (p *evidencePool) accused(member int, pending []*bodies.Body) bool {
	return p.log.Tip().Accused[p.memberID(member)] || slices.ContainsFunc(pending, func(b *bodies.Body) bool { return accuses(b.Evidence, member) })
}

// addEvidence puts new evidence into an envelope, and returns the bytes to reserve for that.
func (p *evidencePool) addEvidence(envelope *wire.Body, pending []*bodies.Body) (reserved int) {
	reserved = EnvelopeBytes
	for _, o := range p.offences {
		if len(envelope.Evidence) == wire.EvidenceMax || o.tries == offenceTriesMax || p.accused(o.facts[0].Author, pending) {
			continue
		}
		larger := *envelope
		larger.Evidence = append(larger.Evidence, o.facts)
		if size := len(p.family.Format.EncodeBody(larger)); size <= max(EnvelopeBytes, p.config.Limits.BodyBytes/4) {
			*envelope, reserved = larger, max(reserved, size)
			o.tries++
		}
	}
	return reserved
}

// checkEvidence refuses a body whose evidence proves nothing, or nothing new.
func (p *evidencePool) checkEvidence(b *bodies.Body, pending []*bodies.Body) error {
	for i, e := range b.Evidence {
		m, err := p.family.offender(p.log.Tip(), e, p.report.verify)
		if err != nil {
			return err
		}
		if accuses(b.Evidence[:i], e[0].Author) || p.family.shape.chained() && p.accused(e[0].Author, pending) {
			return fmt.Errorf("%w: %v is accused already", consensus.ErrEvidence, m.ID)
		}
	}
	return nil
}
