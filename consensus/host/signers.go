package host

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
)

// Signers returns the sorted members whose signatures a decision holds, given the members of its height.
// It verifies nothing, so the decision must be the replica's own or have passed [Verifier.Decision].
func (v *Verifier) Signers(members *consensus.Set, decision []byte) ([]consensus.ID, error) {
	d, err := verifierFamily(v).decodeDecision(decision)
	if err != nil {
		return nil, err
	}
	var signers []consensus.ID
	for _, f := range d.Facts {
		if f.Author >= members.Len() {
			return nil, fmt.Errorf("%w: signer %d of %d members", consensus.ErrCertificate, f.Author, members.Len())
		}
		signers = append(signers, members.At(f.Author).ID)
	}
	slices.Sort(signers)
	return slices.Compact(signers), nil
}
