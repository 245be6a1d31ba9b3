package adversary

import (
	"bytes"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/internal/harness/alter"
	"github.com/synodkit/synod/internal/harness/campaign"
)

// limit returns the most weight that proves nothing.
type limit func(host.Traits, consensus.Weight) consensus.Weight

// checkWeakCertificates offers true decisions with votes that would not rule out another.
func (p *proofs) checkWeakCertificates() {
	tooLittle := p.limit()
	for _, d := range p.templates() {
		if len(d.Facts) == 0 {
			continue // the proof has signatures of its own kind
		}
		members := p.validators(d.Height).Members
		most := tooLittle(p.traits, members.Total())
		var light, rest []wire.Fact
		for _, i := range p.rand.Perm(len(d.Facts)) {
			if more := append(slices.Clip(light), d.Facts[i]); weightOf(members, more) <= most {
				light = more
			} else {
				rest = append(rest, d.Facts[i])
			}
		}
		p.refuse(withFacts(d), "no votes")
		p.refuse(withFacts(d, light), "votes that weigh %d of %d", weightOf(members, light), members.Total())
		p.refuse(withFacts(d, light, light, light), "repeated signers")
		p.checkReweighed(d, tooLittle)
		p.checkPadded(d, light, rest)
		p.checkEarlierVotes(d, light)
		p.checkTampered(d)
	}
}

// limit tells votes from attestations. Members of some protocols sign a decision only once it is final,
// so one correct signer proves it. Their own certificates are then lighter than a quorum, if they get
// messages one by one. A protocol that really decides with so few votes fails Subject.Quorums.
func (p *proofs) limit() limit {
	for _, x := range p.decisions {
		d, _ := p.format.DecodeDecision(x.raw) // the host has encoded it
		if members := p.validators(d.Height).Members; weightOf(members, d.Facts) <= insufficient(p.traits, members.Total()) {
			return Tolerated
		}
	}
	return insufficient
}

func signers(facts []wire.Fact) (all campaign.Set) {
	for _, f := range facts {
		all |= 1 << f.Author
	}
	return all
}

func weightOf(members *consensus.Set, facts []wire.Fact) (sum consensus.Weight) {
	for _, i := range signers(facts).List() {
		sum += members.At(i).Weight
	}
	return sum
}

// checkReweighed gives the signers exactly too little, of totals with each remainder and magnitude.
func (p *proofs) checkReweighed(d wire.Decision, tooLittle limit) {
	by, signed := p.validators(d.Height), signers(d.Facts)
	for number := range uint64(18) {
		total := totalOf(number)
		light := tooLittle(p.traits, total)
		shares := map[bool][]consensus.Weight{
			true: divide(p.rand, light, signed.Len()), false: divide(p.rand, total-light, len(p.members)-signed.Len()),
		}
		if len(shares[false]) == 0 || len(shares[true])+len(shares[false]) < len(p.members) {
			continue
		}
		members := slices.Clone(p.members)
		for i := range members {
			share := shares[signed.Has(i)]
			members[i].Weight, shares[signed.Has(i)] = share[0], share[1:]
		}
		by.Members, _ = consensus.NewSet(members...) // every weight is positive
		p.refuseUnder(by, d, "the votes of %d of %d members, who weigh %d of %d", signed.Len(), len(members), light, total)
	}
}

// checkPadded fills a light certificate up with votes that must not count.
func (p *proofs) checkPadded(d wire.Decision, light, rest []wire.Fact) {
	changed := func(facts []wire.Fact, change func(wire.Fact) wire.Fact) (all []wire.Fact) {
		for _, f := range facts {
			if x := change(f); !bytes.Equal(p.format.Content(x), p.format.Content(f)) {
				all = append(all, p.signed(x, f.Author))
			}
		}
		return all
	}
	unsigned := slices.Clone(rest)
	for i, f := range unsigned {
		unsigned[i].Signature = make([]byte, len(f.Signature))
	}
	p.refuse(withFacts(d, light, unsigned), "votes without valid signatures")
	for _, body := range d.Hashes[:min(len(d.Hashes), 1)] {
		other, _ := p.sibling(body, 0, false)
		rival := func(f wire.Fact) wire.Fact { return p.withBody(f, body, other) }
		p.refuse(withFacts(d, light, changed(rest, rival)), "some votes for another body")
		p.refuse(withFacts(d, light, changed(light, rival)), "signers that vote twice")
	}
	_, slot := alter.Fields(d.Facts[0].Slot)
	for i := 0; i < 2*len(slot) && len(light) > 0; i++ {
		moved := changed(rest, func(f wire.Fact) wire.Fact {
			if whole, all := alter.Fields(f.Slot); i/2 < len(all) && alter.Add(all[i/2], int64(i%2*2-1)) {
				f.Slot = whole.Interface()
			}
			return f
		})
		p.refuse(withFacts(d, light, moved), "votes of different heights, rounds or steps")
	}
}

// checkEarlierVotes offers the messages that had all been sent before the first vote of the certificate.
// If they proved the decision, members would not have waited for that vote.
func (p *proofs) checkEarlierVotes(d wire.Decision, light []wire.Fact) {
	i := slices.IndexFunc(p.ballots, func(ballot []*message) bool {
		return slices.ContainsFunc(ballot, func(m *message) bool { return bytes.Equal(m.Signature, d.Facts[0].Signature) })
	})
	for _, ballot := range p.ballots[:max(i, 0)] {
		if ballot[len(ballot)-1].at < p.ballots[i][0].at {
			p.refuse(withFacts(d, factsOf(ballot)), "another kind of vote: %v", ballot[0])
			others := slices.DeleteFunc(factsOf(ballot), func(f wire.Fact) bool { return signers(light).Has(f.Author) })
			p.refuse(withFacts(d, light, others), "some votes of another kind: %v", ballot[0])
		}
	}
}

// checkTampered changes single bytes of the proof. Rules that learn a decision trust all of it.
func (p *proofs) checkTampered(d wire.Decision) {
	const triesMax = 256
	for _, i := range p.rand.Perm(len(d.Proof))[:min(len(d.Proof), triesMax)] {
		x := d
		x.Proof = slices.Clone(d.Proof)
		x.Proof[i] ^= 1
		p.refuse(x, "byte %d of its proof's %d changed", i, len(d.Proof))
	}
}
