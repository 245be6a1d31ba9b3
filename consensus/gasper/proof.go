package gasper

import (
	"errors"
	"fmt"
	"slices"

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

// handoverProof takes the place of a proof that leads to the block that ends an epoch.
type handoverProof struct {
	Proof    proof
	Handover handover
	Members  []consensus.Member // of that epoch, for their successors; only in the proof of its last block
}

// decisions returns one for each body of a path that ends in a certified block. o is the handover that was
// signed with that, or nil.
func (c beaconChain) decisions(path tree, certified position, o *offer) (all []host.Decide) {
	digests := make([]chain.Hash, len(path))
	for i, e := range path {
		digests[i] = e.digest()
	}
	cites := []host.Citation{c.finalityKind.Cite(certified.Slot, certified.Root)}
	for i, e := range path {
		var raw []byte
		switch x := (proof{e.block, e.State, digests[i+1:], certified.Slot}); {
		case e.form() == formEmpty || e.Height < c.setup.First:
			continue
		case o == nil:
			raw = c.codec.Append(nil, x)
		default:
			raw = c.codec.Append(nil, handoverProof{x, o.Handover, membersFor(x, c.setup)})
		}
		all = append(all, host.Decide{Height: e.Height, Bodies: []chain.Hash{e.Body}, Cites: cites, Proof: raw})
	}
	return all
}

// membersFor returns handoverProof.Members.
func membersFor(x proof, e host.Epoch) []consensus.Member {
	if len(x.Descendants) > 0 {
		return nil
	}
	return e.Members.Members()
}

// decodeProof also returns the handoverProof around the proof, or nil.
func (p *protocol) decodeProof(raw []byte) (_ proof, _ *handoverProof, ok bool) {
	decoded, _ := p.codec.Decode(raw)
	if x, ok := decoded.(handoverProof); ok {
		return x.Proof, &x, true
	}
	x, ok := decoded.(proof)
	return x, nil, ok
}

// verifyDecision relies on a majority having a correct member, which has run Casper FFG on the chain.
func (p *protocol) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	x, ending, ok := p.decodeProof(d.Proof)
	switch {
	case !ok:
		return fmt.Errorf("gasper: the proof of %d bytes is malformed", len(d.Proof))
	case len(d.Bodies) != 1 || x.Block.Height != d.Height || x.Block.Body != d.Bodies[0] || x.Block.form() == formEmpty:
		return errors.New("gasper: the proof does not begin with the decided block")
	case p.stateHash(x.State) != x.Block.State:
		return errors.New("gasper: the proof's state is not that of its block")
	case ending != nil && !slices.Equal(ending.Members, membersFor(x, e)):
		return errors.New("gasper: the proof's members are not those of its epoch")
	}
	final := x.Block.root()
	for _, digest := range x.Descendants {
		final = childRoot(final, digest)
	}
	if ending != nil {
		final = p.handoverVote(final, ending.Handover)
	}
	return chainrules.CheckWeight(d, p.finalityKind.Weight(c, x.Signed, final), consensus.Majority(e.Members.Total()))
}
