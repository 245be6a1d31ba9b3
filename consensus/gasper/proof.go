package gasper

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
)

// proof leads from a decided block to the checkpoint that a majority has signed as final.
type proof struct {
	Block       block
	State       beaconState
	Descendants []chain.Hash // their digests
	Signed      uint64       // the slot of the signatures
}

// decisions returns one for each block of a path that ends in a certified checkpoint.
func (p *protocol) decisions(path tree, signed uint64) []host.Decide {
	digests, all := make([]chain.Hash, len(path)), make([]host.Decide, len(path))
	for i, e := range path {
		digests[i] = e.digest()
	}
	cites := []host.Citation{p.finalityKind.Cite(signed, path[len(path)-1].Root)}
	for i, e := range path {
		raw := p.codec.Append(nil, proof{e.block, e.State, digests[i+1:], signed})
		all[i] = host.Decide{Height: e.Height, Bodies: []chain.Hash{e.Body}, Cites: cites, Proof: raw}
	}
	return all
}

func (p *protocol) decodeProof(raw []byte) (proof, bool) {
	decoded, _ := p.codec.Decode(raw)
	x, ok := decoded.(proof)
	return x, ok
}

// verifyDecision relies on a majority having a correct member, which has run Casper FFG on the chain.
func (p *protocol) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	x, ok := p.decodeProof(d.Proof)
	switch {
	case !ok:
		return fmt.Errorf("gasper: the proof of %d bytes is malformed", len(d.Proof))
	case len(d.Bodies) != 1 || x.Block.Height != d.Height || x.Block.Body != d.Bodies[0]:
		return errors.New("gasper: the proof does not begin with the decided block")
	case p.stateHash(x.State) != x.Block.State:
		return errors.New("gasper: the proof's state is not that of its block")
	}
	final := x.Block.root()
	for _, digest := range x.Descendants {
		final = childRoot(final, digest)
	}
	return chainrules.CheckWeight(d, p.finalityKind.Weight(c, x.Signed, final), consensus.Majority(e.Members.Total()))
}
