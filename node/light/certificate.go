package light

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
)

// Errors of this package; wrapped with details.
var (
	ErrForged   = errors.New("light: invalid certificate")
	ErrNotFound = errors.New("light: no such certificate")
	ErrExpired  = errors.New("light: trust has expired")

	// ErrAbandoned refuses a block that contradicts Trust.Newest or Trust.Pin. It matches ErrForged.
	ErrAbandoned = fmt.Errorf("%w: it is of another history, as from a node that has missed a restore", ErrForged)
)

// CertificateBytesMax bounds an encoded certificate.
const CertificateBytesMax = 3 << 20

// Certificate is a block with the proof that it was decided.
type Certificate struct {
	Block chain.Block
	Proof []byte             // in the protocol's encoding
	Next  []ledger.Validator // without Data; only if the block changes the validator set
}

// Source serves certificates. A node is one, and package lighthttp reaches one over HTTP.
type Source interface {
	// Certificate returns that of a height, or the newest for 0. It returns [ErrNotFound] for a
	// height that is undecided or pruned.
	Certificate(ctx context.Context, height chain.BlockNo) (Certificate, error)
	// Transition returns that of the first block above a height that changes the validator set, or
	// [ErrNotFound].
	Transition(ctx context.Context, after chain.BlockNo) (Certificate, error)
}

// Height returns the number of the block.
func (c Certificate) Height() chain.BlockNo { return c.Block.Header.BlockNo() }

// Bytes returns the canonical CBOR encoding: [block, proof, [[key, weight], ...]].
func (c Certificate) Bytes() []byte {
	b := append(cbor.AppendArray(nil, 3), c.Block.Bytes()...)
	b = cbor.AppendArray(cbor.AppendBytes(b, c.Proof), len(c.Next))
	for _, v := range c.Next {
		b = cbor.AppendUint(cbor.AppendBytes(cbor.AppendArray(b, 2), v.Key[:]), v.Weight)
	}
	return b
}

// DecodeCertificate decodes a certificate without verifying it. Its errors wrap [ErrForged].
func DecodeCertificate(raw []byte) (c Certificate, err error) {
	if len(raw) > CertificateBytesMax {
		return c, fmt.Errorf("%w: %d bytes, limit is %d", ErrForged, len(raw), CertificateBytesMax)
	}
	r := cbor.NewReader("certificate", raw)
	r.Array(3)
	c.Block.ReadCBOR(&r)
	c.Proof = slices.Clone(r.Bytes(CertificateBytesMax))
	for range r.List(ledger.ValidatorsMax, len(sign.PublicKey{})) {
		var v ledger.Validator
		r.Array(2)
		r.Fixed(v.Key[:])
		v.Weight = r.Uint(math.MaxUint64)
		c.Next = append(c.Next, v)
	}
	if err := r.End(); err != nil {
		return Certificate{}, fmt.Errorf("%w: %w", ErrForged, err)
	}
	return c, nil
}
