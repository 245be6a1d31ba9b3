package threshold

import (
	"fmt"
	"math/big"

	bls "github.com/consensys/gnark-crypto/ecc/bls12-381"
	"github.com/consensys/gnark-crypto/ecc/bls12-381/fr"
)

// curve is a signature scheme whose encoded keys and signatures are linear in the secret.
type curve interface {
	publicKey(secret fr.Element) string
	sign(secret fr.Element, message []byte) string
	verify(key string, message []byte, signature string) bool

	// These return linear combinations.
	sumKeys(keys []string, factors []fr.Element) (string, error)
	sumSignatures(signatures []string, factors []fr.Element) (string, error)
}

// bls12381 is the basic BLS scheme with short signatures.
type bls12381 struct{}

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
