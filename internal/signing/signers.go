package signing

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

// An attestation is a validator's key, followed by its signature of a block that it has derived. The
// proof of a block is a sequence of them.
const (
	keyBytes         = len(sign.PublicKey{})
	attestationBytes = keyBytes + sign.SignatureBytes

	// ProofBytesMax bounds the proof of a block.
	ProofBytesMax = ledger.ValidatorsMax * attestationBytes
)

// Signers is the validators that attest the blocks of an epoch of a DAG. It is immutable.
type Signers struct {
	Changes uint64        // transitions before the epoch
	After   chain.BlockNo // the last of them

	domain  sign.Domain
	weights map[sign.PublicKey]uint64
	witness Witness
	needed  uint64 // includes a correct validator, which signs only what is decided
}

// Witness returns the weight of the attestations in a proof.
type Witness func(total consensus.Weight) consensus.Weight

// WitnessOf returns the Witness for a protocol's traits. A protocol that tolerates only crashes needs
// a third, since its stored proofs have that weight and a proof may have no surplus.
func WitnessOf(byzantine bool, witness Witness) Witness {
	if !byzantine {
		return consensus.OneThird
	}
	return witness
}

// NewSigners returns the signers of an epoch. The domain is that of [Attestations].
func NewSigners(domain sign.Domain, witness Witness, changes uint64, after chain.BlockNo, validators []ledger.Validator) *Signers {
	total := ledger.Epoch{Validators: validators}.Total()
	s := &Signers{changes, after, domain, map[sign.PublicKey]uint64{}, witness, uint64(witness(consensus.Weight(total)))}
	for _, v := range validators {
		s.weights[v.Key] = v.Weight
	}
	return s
}

// Next returns the signers that a transition at a height names.
func (s *Signers) Next(height chain.BlockNo, validators []ledger.Validator) *Signers {
	return NewSigners(s.domain, s.witness, s.Changes+1, height, validators)
}

// Enough reports whether verified attestations amount to a proof.
func (s *Signers) Enough(attested []byte) bool { return s.weight(attested) >= s.needed }

// CheckProof returns nil if proof has enough valid attestations of a block, and nothing else.
func (s *Signers) CheckProof(block chain.Hash, proof []byte) error {
	switch valid, err := s.Verify(block, nil, proof); {
	case err != nil:
		return err
	case !s.Enough(valid):
		return fmt.Errorf("%w: attestations of weight %d, want %d", consensus.ErrCertificate, s.weight(valid), s.needed)
	case len(valid) < len(proof):
		return fmt.Errorf("%w: %d attestations, of which only %d count", consensus.ErrCertificate, len(proof)/attestationBytes, len(valid)/attestationBytes)
	}
	return nil
}

// content includes the epoch, so that a source cannot hide a transition from a client.
func (s *Signers) content(block chain.Hash) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(block[:], s.Changes), uint64(s.After))
}

// Attest returns the key's attestation, or nil if it is no signer or is external.
func (s *Signers) Attest(key sign.PrivateKey, block chain.Hash) []byte {
	if key.IsZero() || key.Signer() != nil || s.weights[key.Public()] == 0 {
		return nil
	}
	public := key.Public()
	return slices.Concat(public[:], s.domain.Sign(key, s.content(block)))
}

// Wants reports whether a key's attestation would bring the held ones closer to a proof.
func (s *Signers) Wants(held []byte, key sign.PublicKey) bool {
	return len(s.Missing(held, append(key[:], make([]byte, sign.SignatureBytes)...))) > 0
}

// AttestExternally returns the attestation of an external key.
func (s *Signers) AttestExternally(ctx context.Context, key sign.PrivateKey, block chain.Hash) ([]byte, error) {
	public := key.Public()
	signature, err := s.domain.SignContext(ctx, key, s.content(block))
	return slices.Concat(public[:], signature), err
}

func (s *Signers) weight(proof []byte) (sum uint64) {
	for a := range slices.Chunk(proof, attestationBytes) {
		sum += s.weights[sign.PublicKey(a)]
	}
	return sum
}

// Missing returns those of the offered attestations that bring the held ones closer to a proof.
func (s *Signers) Missing(held, offered []byte) (useful []byte) {
	signed, weight := map[sign.PublicKey]bool{}, s.weight(held)
	for a := range slices.Chunk(held, attestationBytes) {
		signed[sign.PublicKey(a)] = true
	}
	for a := range slices.Chunk(offered, attestationBytes) {
		if key := sign.PublicKey(a); weight < s.needed && s.weights[key] > 0 && !signed[key] {
			useful, signed[key], weight = append(useful, a...), true, weight+s.weights[key]
		}
	}
	return useful
}

// Verify is like Missing, for untrusted input. It returns an error if one of the useful ones is forged.
func (s *Signers) Verify(block chain.Hash, held, offered []byte) ([]byte, error) {
	if len(offered)%attestationBytes != 0 || len(offered) > ProofBytesMax {
		return nil, fmt.Errorf("%w: %d bytes, want up to %d attestations of %d bytes", consensus.ErrCertificate, len(offered), ledger.ValidatorsMax, attestationBytes)
	}
	useful, content := s.Missing(held, offered), s.content(block)
	for a := range slices.Chunk(useful, attestationBytes) {
		if err := s.domain.Verify(sign.PublicKey(a), content, a[keyBytes:]); err != nil {
			return nil, fmt.Errorf("%w: the attestation of %v: %w", consensus.ErrCertificate, sign.PublicKey(a), err)
		}
	}
	return useful, nil
}

// Attesters returns the keys in the proof of a block.
func Attesters(proof []byte) (keys []sign.PublicKey) {
	for ; len(proof) >= attestationBytes; proof = proof[attestationBytes:] {
		keys = append(keys, sign.PublicKey(proof))
	}
	return keys
}
