package babe

import (
	"encoding/binary"
	"slices"

	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519/extra/ecvrf"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// The kinds of slot claims, numbered as in the Pre-Digest.
const (
	primarySlot   = 1
	secondarySlot = 3 // with a VRF output
)

// upgradedBit, in the byte of the kind, marks a header of version 1.
const upgradedBit = 0x80

// A header's proof is the digest and a signature. All sizes are fixed, so it has one encoding.
const (
	digestBytes = 1 + 8 + 32 + ecvrf.ProofSize + 3*32
	proofBytes  = digestBytes + sign.SignatureBytes
)

// digest is the Pre-Digest, with the state of the chain after the block.
type digest struct {
	kind   byte
	author sign.PublicKey
	vrf    [ecvrf.ProofSize]byte
	chainState
}

type chainState struct {
	primaries     uint64     // the weight of the chain
	current, next chain.Hash // the randomness of this epoch, and that announced for the next
	outputs       chain.Hash // accumulates the VRF outputs of this epoch's primary blocks
	upgraded      bool       // the chain follows version 1 of the rules
}

func (d *digest) arrays() [][]byte {
	return [][]byte{d.author[:], d.vrf[:], d.current[:], d.next[:], d.outputs[:]}
}

func (d *digest) bytes() []byte {
	kind := d.kind
	if d.upgraded {
		kind |= upgradedBit
	}
	return append(binary.BigEndian.AppendUint64([]byte{kind}, d.primaries), slices.Concat(d.arrays()...)...)
}

// digestOf returns the zero digest if the length is wrong, which CheckHeader refuses.
func digestOf(h *chain.Header) (d digest) {
	if raw := h.Proof(); len(raw) == proofBytes {
		d.kind, d.upgraded = raw[0]&^upgradedBit, raw[0]&upgradedBit != 0
		d.primaries, raw = binary.BigEndian.Uint64(raw[1:]), raw[9:]
		for _, array := range d.arrays() {
			raw = raw[copy(array, raw):]
		}
	}
	return d
}

// output returns the VRF's output for one purpose, so that the lottery does not bias the randomness.
func (d *digest) output(purpose string) chain.Hash {
	output, _ := ecvrf.ProofToHash(d.vrf[:]) // fails only for a proof that CheckHeader refuses
	return chain.HashOf(append(output, purpose...))
}

// Author returns the validator that made a checked header.
func Author(h *chain.Header) sign.PublicKey { return digestOf(h).author }
