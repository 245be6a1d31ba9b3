package jolteon

import (
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
)

// verifyDecision accepts a path that ends in an ordered block, or in a two-chain. The two-chain's
// first QC is implied: correct members vote only for the child of a certified block.
func (m messages) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	path, err := m.proofs.Path(d)
	if err != nil {
		return err
	}
	last := path[len(path)-1]
	weight := m.orderVote.Weight(c, last.Round, last)
	if len(path) > 1 && last.consecutive() {
		weight = max(weight, m.vote.Weight(c, last.Round, last))
	}
	return chainrules.CheckWeight(d, weight, consensus.TwoThirds(e.Members.Total()))
}

// decodePath returns the headers in a proof, and does not verify them.
func decodePath(proof []byte) ([]block, error) {
	decoded, err := canon.NewCodec([]block{}).Decode(proof)
	path, _ := decoded.([]block)
	return path, err
}
