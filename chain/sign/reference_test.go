package sign

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha512"
	"slices"
	"testing"

	"github.com/hdevalence/ed25519consensus"
	"github.com/oasisprotocol/curve25519-voi/curve"
	"github.com/oasisprotocol/curve25519-voi/curve/scalar"
	"github.com/stretchr/testify/require"
)

// Nodes of older releases verify with ed25519consensus, so any other verdict would fork a chain.

func goodClaim() claim {
	k, message := KeyFromSeed([32]byte{1}), []byte("message")
	return claim{k.Public(), message, ed25519.Sign(k.must(), message)}
}

// sameVerdict returns the verdict on which both libraries and the batch equation must agree.
func sameVerdict(t *testing.T, c claim, companions []claim) bool {
	t.Helper()
	want := ed25519consensus.Verify(c.pub[:], c.message, c.sig)
	require.Equal(t, want, c.valid(), "key %v, signature %x", c.pub, c.sig)
	require.Equal(t, want, together(append(companions, c)), "in a batch: key %v, signature %x", c.pub, c.sig)
	require.Equal(t, want, together(append(companions, c, c)), "twice in a batch: key %v, signature %x", c.pub, c.sig)
	require.Equal(t, want, together([]claim{c, c, c, c}), "in a batch of one key: key %v, signature %x", c.pub, c.sig)
	return want
}

func encodePoint(p *curve.EdwardsPoint) []byte {
	return new(curve.CompressedEdwardsY).SetEdwardsPoint(p)[:]
}

// edgeEncodings returns each y of a point of small order and each y of at least p, with both signs.
func edgeEncodings() (all [][]byte) {
	for _, p := range curve.EIGHT_TORSION {
		all = append(all, encodePoint(p))
	}
	for low := 0xed; low <= 0xff; low++ {
		all = append(all, append([]byte{byte(low)}, bytes.Repeat([]byte{0xff}, 31)...))
	}
	for _, e := range all {
		all = append(all, append(e[:31:31], e[31]^0x80))
	}
	slices.SortFunc(all, bytes.Compare)
	return slices.CompactFunc(all, bytes.Equal)
}

func TestLibrariesAgreeOnEdgeEncodings(t *testing.T) {
	var accepted []claim
	companions := slices.Repeat([]claim{goodClaim()}, togetherMin-1)
	for _, a := range edgeEncodings() {
		for _, r := range edgeEncodings() {
			if c := (claim{PublicKey(a), []byte("Zcash"), slices.Concat(r, make([]byte, 32))}); sameVerdict(t, c, companions) {
				accepted = append(accepted, c)
			}
		}
	}
	require.Len(t, accepted, 196, "the cases of ZIP 215")
	require.True(t, together(accepted), "large batches use another algorithm")
}

func TestLibrariesAgreeOnPointsOfMixedOrder(t *testing.T) {
	companions := slices.Repeat([]claim{goodClaim()}, togetherMin-1)
	secret, nonce, message := scalar.NewFromUint64(12345), scalar.NewFromUint64(67890), []byte("message")
	point := func(s *scalar.Scalar, torsion *curve.EdwardsPoint) []byte {
		p := new(curve.EdwardsPoint).Mul(curve.ED25519_BASEPOINT_POINT, s)
		return encodePoint(p.Add(p, torsion))
	}
	for _, inKey := range curve.EIGHT_TORSION {
		for _, inNonce := range curve.EIGHT_TORSION {
			a, r := point(secret, inKey), point(nonce, inNonce)
			hash := sha512.Sum512(slices.Concat(r, a, message))
			k, err := scalar.NewFromBytesModOrderWide(hash[:])
			require.NoError(t, err)
			s, err := k.Add(nonce, k.Mul(k, secret)).MarshalBinary()
			require.NoError(t, err)
			require.True(t, sameVerdict(t, claim{PublicKey(a), message, slices.Concat(r, s)}, companions))
			require.False(t, sameVerdict(t, claim{PublicKey(a), nil, slices.Concat(r, s)}, companions))
		}
	}
}

func TestLibrariesAgreeOnMalformedScalars(t *testing.T) {
	companions := slices.Repeat([]claim{goodClaim()}, togetherMin-1)
	order, err := scalar.BASEPOINT_ORDER.MarshalBinary()
	require.NoError(t, err)
	c := goodClaim()
	for range 14 { // s plus a multiple of the group's order satisfies the equation
		carry := 0
		for i, b := range order {
			carry += int(c.sig[32+i]) + int(b)
			c.sig[32+i], carry = byte(carry), carry>>8
		}
		require.False(t, sameVerdict(t, c, companions))
	}
	identity := encodePoint(curve.EIGHT_TORSION[0])
	for _, s := range [][]byte{order, nil, make([]byte, 31), make([]byte, 33)} {
		require.False(t, sameVerdict(t, claim{PublicKey(identity), nil, slices.Concat(identity, s)}, companions))
	}
}

// BenchmarkReferenceVerify is the baseline of BenchmarkVerify.
func BenchmarkReferenceVerify(b *testing.B) {
	c := goodClaim()
	for b.Loop() {
		require.True(b, ed25519consensus.Verify(c.pub[:], c.message, c.sig))
	}
}

func TestSignaturesEqualThoseOfTheStandardLibrary(t *testing.T) {
	d := Domain{Kind: "test", Version: 1}
	for i := range 200 {
		key, content := KeyFromSeed([32]byte{byte(i)}), make([]byte, i*i)
		require.Equal(t, Signature(ed25519.Sign(key.must(), d.message(content))), d.Sign(key, content))
	}
}
