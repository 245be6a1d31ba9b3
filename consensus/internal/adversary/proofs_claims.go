package adversary

import (
	"bytes"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// templatesMax bounds the decisions of a run from which proofs are derived.
const templatesMax = 8

func (p *proofs) templates() []wire.Decision { return p.genuine[:min(len(p.genuine), templatesMax)] }

// checkFalseClaims tries to prove what was not decided, with genuine votes and those of the faulty.
func (p *proofs) checkFalseClaims() {
	for _, d := range p.templates() {
		p.checkOtherBodies(d)
		p.checkOtherPositions(d)
	}
	for _, ballot := range p.ballots {
		if !p.traits.Merges && !ballot[0].proposes() {
			p.checkUndecided(ballot)
		}
	}
}

func (p *proofs) checkOtherBodies(d wire.Decision) {
	if len(d.Bodies) == 0 {
		return
	}
	i := p.rand.IntN(len(d.Bodies))
	if other, ok := p.sibling(d.Hashes[i], 0, false); ok {
		x := d
		x.Bodies = slices.Clone(d.Bodies)
		x.Bodies[i] = p.bodies[other]
		p.refuse(x, "another body")
		x.Proof = bytes.ReplaceAll(d.Proof, d.Hashes[i][:], other[:])
		p.refuse(x, "another body, which its proof names and its votes do not descend from")
	}
	if len(d.Bodies) > 1 {
		x := d
		x.Bodies = d.Bodies[:len(d.Bodies)-1]
		p.refuse(x, "a body left out")
		x.Bodies = slices.Concat(d.Bodies[1:], d.Bodies[:1])
		p.refuse(x, "its bodies in another order")
	}
}

func (p *proofs) checkOtherPositions(d wire.Decision) {
	for _, other := range p.templates() {
		if slices.Equal(other.Hashes, d.Hashes) {
			continue
		}
		x := d
		x.Height = other.Height
		p.refuse(x, "the decision of height %d", d.Height)
		x = other
		x.Bodies = d.Bodies
		p.refuse(x, "the body of height %d", d.Height)
	}
	later := p.validators(d.Height)
	later.Epoch++
	p.refuseUnder(later, d, "the decision of another epoch")
	d.Epoch, d.Facts = later.Epoch, slices.Clone(d.Facts)
	for i := range d.Facts {
		d.Facts[i].Epoch = later.Epoch
	}
	p.refuseUnder(later, d, "the votes of another epoch")
}

// checkUndecided offers votes for a body as the proof of that body or its parent, if those have lost.
// The format of a proof is the protocol's own, so it puts their headers into genuine proofs.
func (p *proofs) checkUndecided(ballot []*message) {
	vote := ballot[0]
	voted, err := p.format.DecodeBody(p.bodies[vote.about])
	if err != nil {
		return
	}
	for _, claimed := range []chain.Hash{vote.about, voted.Parent} {
		b, err := p.format.DecodeBody(p.bodies[claimed])
		if err != nil || b.Height == 0 || b.Height > uint64(len(p.genuine)) || p.genuine[b.Height-1].Hashes[0] == claimed {
			continue
		}
		x := wire.Decision{Epoch: vote.Epoch, Height: b.Height, Bodies: [][]byte{p.bodies[claimed]}, Facts: factsOf(ballot)}
		x.Facts = append(x.Facts, factsOf(p.forge(vote.Fact))...)
		for _, d := range p.templates() {
			if len(d.Facts) == 0 {
				continue
			}
			x.Proof = replace(d.Proof, p.format.Describe(d.Facts[0]).Encoded, vote.Encoded)
			x.Proof = replace(x.Proof, p.header(d.Hashes[0]), p.header(claimed))
			x.Proof = replace(x.Proof, d.Hashes[0][:], claimed[:])
			p.refuse(x, "a body that was not decided, and %d genuine votes: %v", len(x.Facts), vote)
		}
	}
}

// header returns the encoded value by which a correct member has first named a body, or nil.
func (p *proofs) header(body chain.Hash) []byte {
	for _, ballot := range p.ballots {
		if ballot[0].about == body {
			return ballot[0].Encoded
		}
	}
	return nil
}

func replace(in, old, other []byte) []byte {
	if len(old) == 0 {
		return in
	}
	return bytes.ReplaceAll(in, old, other)
}
