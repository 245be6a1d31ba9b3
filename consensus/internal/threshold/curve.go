package threshold

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	bls "github.com/consensys/gnark-crypto/ecc/bls12-381"
	"github.com/consensys/gnark-crypto/ecc/bls12-381/fr"
)

// curve is a signature scheme whose encoded keys and signatures are linear in the secret.
type curve interface {
	publicKey(secret fr.Element) string
	sign(secret fr.Element, message []byte) string
	verify(key string, message []byte, signature string) bool

	// keyAt returns the public key of a signer's share of a committed polynomial.
	keyAt(commitments []string, signer int) (string, error)

	// These return linear combinations.
	sumKeys(keys []string, factors []fr.Element) (string, error)
	sumSignatures(signatures []string, factors []fr.Element) (string, error)
}

// bls12381 is the basic BLS scheme with short signatures.
type bls12381 struct {
	commitments *Memo[string, *bls.G2Affine] // nil for one that is no point
}

func hashToCurve(message []byte) bls.G1Affine {
	point, _ := bls.HashToG1(message, []byte("BLS_SIG_BLS12381G1_XMD:SHA-256_SSWU_RO_NUL_")) // fails only for a long tag
	return point
}

func (bls12381) publicKey(secret fr.Element) string {
	raw := new(bls.G2Affine).ScalarMultiplicationBase(secret.BigInt(new(big.Int))).Bytes()
	return string(raw[:])
}

func (bls12381) sign(secret fr.Element, message []byte) string {
	point := hashToCurve(message)
	raw := point.ScalarMultiplication(&point, secret.BigInt(new(big.Int))).Bytes()
	return string(raw[:])
}

// verify accepts the key at infinity, whose only signature is the point at infinity. Members that
// hold a threshold of shares can cancel the other dealings, and correct signers must not be refused.
func (bls12381) verify(key string, message []byte, signature string) bool {
	k, errKey := decodePoint[bls.G2Affine](key, bls.SizeOfG2AffineCompressed)
	s, errSignature := decodePoint[bls.G1Affine](signature, bls.SizeOfG1AffineCompressed)
	if errKey != nil || errSignature != nil {
		return false
	}
	_, _, _, generator := bls.Generators()
	ok, err := bls.PairingCheck([]bls.G1Affine{*s.Neg(s), hashToCurve(message)}, []bls.G2Affine{generator, *k})
	return ok && err == nil
}

// keyAt uses Horner's rule, whose factor has only a few bits.
func (c bls12381) keyAt(commitments []string, signer int) (string, error) {
	var sum bls.G2Jac
	x := big.NewInt(int64(signer + 1))
	for _, raw := range slices.Backward(commitments) {
		p := c.commitment(raw)
		if p == nil {
			return "", errors.New("a commitment is not a point of the group")
		}
		sum.ScalarMultiplication(&sum, x)
		sum.AddMixed(p)
	}
	raw := new(bls.G2Affine).FromJacobian(&sum).Bytes()
	return string(raw[:]), nil
}

// commitment returns a point that must not be changed, or nil. It is decoded once for all shares, since
// that costs more than the rest of keyAt.
func (c bls12381) commitment(raw string) *bls.G2Affine {
	return c.commitments.Get(raw, func() *bls.G2Affine {
		p, err := decodePoint[bls.G2Affine](raw, bls.SizeOfG2AffineCompressed)
		if err != nil {
			return nil
		}
		return p
	})
}

func (bls12381) sumKeys(keys []string, factors []fr.Element) (string, error) {
	sum, err := sumPoints[bls.G2Affine](keys, factors, bls.SizeOfG2AffineCompressed)
	raw := sum.Bytes()
	return string(raw[:]), err
}

func (bls12381) sumSignatures(signatures []string, factors []fr.Element) (string, error) {
	sum, err := sumPoints[bls.G1Affine](signatures, factors, bls.SizeOfG1AffineCompressed)
	raw := sum.Bytes()
	return string(raw[:]), err
}

type point[T any] interface {
	*T
	SetBytes([]byte) (int, error)
	Add(a, b *T) *T
	ScalarMultiplication(*T, *big.Int) *T
}

// decodePoint accepts only the compressed encoding of a point in the prime-order subgroup.
func decodePoint[T any, P point[T]](raw string, size int) (P, error) {
	if len(raw) != size {
		return nil, fmt.Errorf("a point has %d bytes instead of %d", len(raw), size)
	}
	p := P(new(T))
	_, err := p.SetBytes([]byte(raw))
	return p, err
}

func sumPoints[T any, P point[T]](points []string, factors []fr.Element, size int) (P, error) {
	sum := P(new(T))
	for i, raw := range points {
		p, err := decodePoint[T, P](raw, size)
		if err != nil {
			return sum, err
		}
		sum.Add(sum, p.ScalarMultiplication(p, factors[i].BigInt(new(big.Int))))
	}
	return sum, nil
}

// field has the algebra of BLS and none of its security: a public key is its secret.
type field struct{}

func (field) publicKey(secret fr.Element) string { return string(secret.Marshal()) }

func (field) sign(secret fr.Element, message []byte) string {
	h := hashToScalar(message)
	return string(h.Mul(&h, &secret).Marshal())
}

func (f field) verify(key string, message []byte, signature string) bool {
	return f.sign(*new(fr.Element).SetBytes([]byte(key)), message) == signature
}

func (f field) keyAt(commitments []string, signer int) (string, error) {
	return f.sumKeys(commitments, powers(signer, len(commitments)))
}

func (field) sumKeys(keys []string, factors []fr.Element) (string, error) {
	var sum, term fr.Element
	for i, raw := range keys {
		if err := term.SetBytesCanonical([]byte(raw)); err != nil {
			return "", err
		}
		sum.Add(&sum, term.Mul(&term, &factors[i]))
	}
	return string(sum.Marshal()), nil
}

func (f field) sumSignatures(signatures []string, factors []fr.Element) (string, error) {
	return f.sumKeys(signatures, factors)
}
