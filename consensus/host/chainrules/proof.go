package chainrules

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
)

// Proofs encodes a decision's proof: the headers from the decided block to a certified descendant.
type Proofs[H Header] struct{ codec *canon.Codec }

// NewProofs panics if package canon cannot encode H.
func NewProofs[H Header]() Proofs[H] { return Proofs[H]{canon.NewCodec([]H{})} }

// Decision returns the decision for path[0]. cites are the votes for the last block of the path.
func (p Proofs[H]) Decision(path []H, cites ...host.Citation) host.Decide {
	height, _, body := path[0].Link()
	return host.Decide{Height: height, Bodies: []chain.Hash{body}, Cites: cites, Proof: p.codec.Append(nil, path)}
}

// Path returns the headers in d's proof, if they pass [CheckPath]. It does not check any vote.
func (p Proofs[H]) Path(d host.Decide) ([]H, error) {
	decoded, err := p.codec.Decode(d.Proof)
	if err != nil {
		return nil, fmt.Errorf("%w: proof: %w", consensus.ErrCertificate, err)
	}
	path := decoded.([]H)
	if err := CheckPath(d, path); err != nil {
		return nil, err
	}
	return path, nil
}

// CheckPath returns nil if the headers are a chain that begins with d's block.
func CheckPath[H Header](d host.Decide, path []H) error {
	if len(path) == 0 || len(d.Bodies) != 1 {
		return fmt.Errorf("%w: the proof does not begin with the decided block: it has %d headers for %d bodies", consensus.ErrCertificate, len(path), len(d.Bodies))
	}
	if height, _, body := path[0].Link(); height != d.Height || body != d.Bodies[0] {
		return fmt.Errorf("%w: the proof does not begin with the decided block, but with %v at height %d", consensus.ErrCertificate, body, height)
	}
	for i, h := range path[1:] {
		if _, parent, _ := h.Link(); parent != path[i].ID() {
			return fmt.Errorf("%w: header %d of the proof does not extend the one before", consensus.ErrCertificate, i+1)
		}
	}
	return nil
}

// CheckWeight returns nil if the weight that has signed for d is at least the quorum.
func CheckWeight(d host.Decide, signed, quorum consensus.Weight) error {
	if signed < quorum {
		return fmt.Errorf("%w: a weight of %d commits height %d, the quorum is %d", consensus.ErrCertificate, signed, d.Height, quorum)
	}
	return nil
}
