package host

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
)

// Keys is a member's long-term key, as a protocol with Traits.Keyed uses it besides signatures: for
// lotteries, and to generate threshold keys with the other members. Members are named by their IDs,
// so a change of members needs no exchange of keys. Package keyring implements it.
//
// The methods must be deterministic and safe for concurrent use. Only a voting replica calls Prove and
// Secret. A protocol must bind inputs and purposes to its name and to [Epoch.Digest].
type Keys interface {
	// Prove evaluates this member's verifiable random function (VRF).
	Prove(input []byte) (output chain.Hash, proof []byte)

	// Verify returns a member's only output for an input, and false if the proof is invalid.
	Verify(member consensus.ID, input, proof []byte) (output chain.Hash, ok bool)

	// Secret returns a value that only this member and the other one can compute. Both get the same
	// for the same purpose. other may be this member itself.
	Secret(other consensus.ID, purpose []byte) [32]byte
}

// Digest identifies the cluster, the epoch and its members with their weights. A lottery that
// depends on it cannot be won by choosing keys one by one, since each key changes all tickets.
func (e Epoch) Digest() chain.Hash {
	if e.digest != (chain.Hash{}) {
		return e.digest
	}
	raw := e.Seed[:]
	for _, m := range e.Members.Members() {
		raw = fmt.Appendf(raw, " %x:%d", string(m.ID), m.Weight)
	}
	return chain.HashOf(raw)
}

// WithKeys returns a verifier that can also check the decisions of a protocol with Traits.Keyed.
// It calls only keys.Verify.
func (v *Verifier) WithKeys(keys Keys) *Verifier {
	keyed := *verifierFamily(v)
	keyed.keys = keys
	return &Verifier{&keyed, v.verify}
}
