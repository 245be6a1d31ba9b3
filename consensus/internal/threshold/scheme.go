package threshold

import (
	"fmt"
	"sync"

	bls "github.com/consensys/gnark-crypto/ecc/bls12-381"
	"github.com/consensys/gnark-crypto/ecc/bls12-381/fr"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/canon"
)

// Scheme signs and verifies. It remembers a bounded number of expensive public results.
type Scheme struct {
	curve      curve
	keyBytes   int
	codec      *canon.Codec
	keys       Memo[chain.Hash, string]
	signatures Memo[chain.Hash, bool]
}

// BLS returns threshold signatures on BLS12-381.
func BLS() *Scheme {
	return &Scheme{curve: bls12381{new(Memo[string, *bls.G2Affine])}, keyBytes: 96, codec: canon.NewCodec(sharing{})}
}

// Insecure returns a fast stand-in for simulations. Anybody can forge its signatures.
func Insecure() *Scheme {
	return &Scheme{curve: field{}, keyBytes: fr.Bytes, codec: canon.NewCodec(sharing{})}
}

// Whole is the signer of a combined signature. Share i is the polynomial's value at i+1.
const Whole = -1

// Verify reports whether signature is that of a member's share of a key, or of the [Whole] key.
func (s *Scheme) Verify(key Sharing, signer int, message []byte, signature string) bool {
	public := s.keys.Get(chain.HashOf(fmt.Appendf(nil, "%d %s", signer, string(key))), func() string { return s.keyOf(s.decode(key), signer) })
	claim := fmt.Appendf(nil, "%d %d %s%s%s", len(public), len(message), public, message, signature)
	return public != "" && s.signatures.Get(chain.HashOf(claim), func() bool { return s.curve.verify(public, message, signature) })
}

// keyOf returns a signer's public key, or "" if a commitment is no point.
func (s *Scheme) keyOf(x sharing, signer int) string {
	key, err := s.curve.keyAt(x.Commitments, signer)
	if err != nil {
		return ""
	}
	return key
}

func abscissa(signer int) fr.Element { return fr.NewElement(uint64(signer + 1)) }

func powers(signer, n int) []fr.Element {
	all, x, power := make([]fr.Element, n), abscissa(signer), fr.One()
	for i := range all {
		all[i] = power
		power.Mul(&power, &x)
	}
	return all
}

// Combine interpolates the signature of the whole key. It needs the verified signatures of a
// threshold of distinct shares, and returns the same for any such set.
func (s *Scheme) Combine(signers []int, signatures []string) string {
	factors := make([]fr.Element, len(signers))
	for i, signer := range signers {
		numerator, denominator, own := fr.One(), fr.One(), abscissa(signer)
		for _, other := range signers {
			x := abscissa(other)
			if other != signer {
				numerator.Mul(&numerator, &x)
				denominator.Mul(&denominator, x.Sub(&x, &own))
			}
		}
		factors[i].Div(&numerator, &denominator)
	}
	whole, _ := s.curve.sumSignatures(signatures, factors) // verified signatures are points
	return whole
}

// Memo caches a pure function, and starts afresh when it is full. It is safe for concurrent use.
type Memo[K comparable, T any] struct {
	mu      sync.Mutex
	results map[K]T
}

const memoMax = 1024

// Get returns the cached result for id, or that of compute.
func (m *Memo[K, T]) Get(id K, compute func() T) T {
	m.mu.Lock()
	result, known := m.results[id]
	m.mu.Unlock()
	if known {
		return result
	}
	result = compute()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.results == nil || len(m.results) >= memoMax {
		m.results = map[K]T{}
	}
	m.results[id] = result
	return result
}
