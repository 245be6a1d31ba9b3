package threshold

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/consensys/gnark-crypto/ecc/bls12-381/fr"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func memberOf(g Group, self int) Member {
	return Member{g, self, func(other int, purpose string) [32]byte {
		return sha256.Sum256(fmt.Append(nil, min(self, other), max(self, other), purpose))
	}}
}

// Round 123 of drand's quicknet, a threshold beacon with the same scheme.
func TestPublishedBeacon(t *testing.T) {
	key, _ := hex.DecodeString("83cf0f2896adee7eb8b5f01fcad3912212c437e0073e911fb90022d3e760183c8c4b450b6a0a6c3ac6a5776a2d106451" +
		"0d1fec758c921cc22b0e17e63aaf4bcb5ed66304de9cf809bd274ca73bab4af5a6e9c76a4bc09e76eae8991ef5ece45a")
	signature, _ := hex.DecodeString("b75c69d0b72a5d906e854e808ba7e2accb1542ac355ae486d591aa9d43765482e26cd02df835d3546d23c4b13e0dfc92")
	for _, round := range []uint64{123, 124} {
		message := sha256.Sum256(binary.BigEndian.AppendUint64(nil, round))
		require.Equal(t, round == 123, bls12381{}.verify(string(key), message[:], string(signature)))
		require.False(t, bls12381{}.verify(string(key), message[:], string(signature)+"\x00"), "a beacon has one encoding")
	}
}

func TestExactlyAThresholdSigns(t *testing.T) {
	for _, scheme := range []*Scheme{BLS(), Insecure()} {
		g, message := Group{scheme, 5, 3, []int{0, 1, 2, 3, 4}}, []byte("message")
		key := g.Sum([]Sharing{memberOf(g, 0).Deal(nil), memberOf(g, 3).Deal([]uint16{1})})
		var shares []string
		for i := range g.Members {
			shares = append(shares, memberOf(g, i).Signer(key)(message))
			require.True(t, g.Verify(key, i, message, shares[i]))
			require.False(t, g.Verify(key, i-1, message, shares[i]))
		}
		whole := g.Combine([]int{0, 1, 2}, shares[:3])
		require.Equal(t, whole, g.Combine([]int{2, 3, 4}, shares[2:]))
		require.True(t, g.Verify(key, Whole, message, whole))
		require.False(t, g.Verify(key, Whole, nil, whole))
		require.False(t, g.Verify(key, Whole, message, g.Combine([]int{0, 1}, shares[:2])))

		for _, spy := range []int{0, 3, 4} {
			thief := memberOf(g, spy)
			thief.Self = 2
			require.Nil(t, thief.Signer(key), "member %d has decrypted another's share", spy)
		}
	}
}

func TestKeyOfAShareIsThePolynomialsValue(t *testing.T) {
	c := BLS().curve.(bls12381)
	var commitments []string
	for _, coefficient := range []uint64{7, 0, 7, 7, 0} { // zero is the point at infinity
		commitments = append(commitments, c.publicKey(fr.NewElement(coefficient)))
	}
	for _, signer := range []int{Whole, 0, 1, 338, 1023} {
		want, err := c.sumKeys(commitments, powers(signer, len(commitments)))
		require.NoError(t, err)
		got, err := c.keyAt(commitments, signer)
		require.NoError(t, err)
		require.Equal(t, want, got, "signer %d", signer)
	}
	require.Len(t, c.commitments.results, 2)
	require.Same(t, c.commitment(commitments[0]), c.commitment(commitments[0]), "it is decoded once")
	_, err := c.keyAt(append(commitments, commitments[0][:90]+"broken"), 0)
	require.ErrorContains(t, err, "not a point")
}

// With a threshold of 1, each member learns every dealer's secret, and can deal its negation.
func TestSharesOfACancelledKeyVerify(t *testing.T) {
	g, message := Group{BLS(), 3, 1, []int{0, 1, 2}}, []byte("message")
	honest, cheat := memberOf(g, 0).Deal(nil), memberOf(g, 2)
	share, pad := g.decode(honest).share(2), cheat.pad(Part{Dealer: 0}, 2)
	negation := *pad.Sub(&pad, &share)
	cancelling := Sharing(g.codec.Append(nil, sharing{
		Parts:       []Part{{2, []uint16{0, 1, 2}}},
		Commitments: []string{g.curve.publicKey(negation)},
		Shares:      [][32]byte{negation.Bytes(), negation.Bytes(), negation.Bytes()},
	}))
	_, err := g.CheckDealing(cancelling)
	require.NoError(t, err)

	key := g.Sum([]Sharing{honest, cancelling})
	signature := memberOf(g, 1).Signer(key)(message)
	require.True(t, g.Verify(key, 1, message, signature))
	require.True(t, g.Verify(key, Whole, message, g.Combine([]int{1}, []string{signature})))
	require.False(t, g.Verify(key, Whole, message, memberOf(g, 1).Signer(honest)(message)), "a beacon has one value")
	require.False(t, g.Verify(honest, Whole, message, signature))
}

func TestMalformedDealings(t *testing.T) {
	g := Group{BLS(), 4, 2, []int{0, 1, 2, 3}}
	good := memberOf(g, 0).Deal([]uint16{1, 2})
	for _, dealing := range []Sharing{good, memberOf(g, 0).Deal(nil)} {
		_, err := g.CheckDealing(dealing)
		require.NoError(t, err)
	}
	for want, change := range map[string]func(*sharing){
		"3 commitments":          func(x *sharing) { x.Commitments = append(x.Commitments, x.Commitments[0]) },
		"3 shares":               func(x *sharing) { x.Shares = x.Shares[1:] },
		"0 dealers":              func(x *sharing) { x.Parts = nil },
		"ascending and below 4":  func(x *sharing) { x.Parts[0].Open = []uint16{4} },
		"not a point":            func(x *sharing) { x.Commitments[1] = x.Commitments[1][:90] + "broken" },
		"97 bytes instead of 96": func(x *sharing) { x.Commitments[0] += "!" },
		"an open share":          func(x *sharing) { x.Shares[1][31]++ },
		"does not match":         func(x *sharing) { x.Shares[1], x.Shares[2] = x.Shares[2], x.Shares[1] },
	} {
		x := g.decode(good)
		change(&x)
		_, err := g.CheckDealing(Sharing(g.codec.Append(nil, x)))
		require.ErrorContains(t, err, want)
	}
}

// Whatever passes the check can be added up and decrypted.
func FuzzDealing(f *testing.F) {
	g := Group{Insecure(), 4, 2, []int{0, 1, 2, 3}}
	f.Add(string(memberOf(g, 0).Deal([]uint16{1})))
	f.Fuzz(func(t *testing.T, raw string) {
		part, _ := g.CheckDealing(Sharing(raw)) // zero after an error
		for _, member := range part.Open {
			require.NotNil(t, memberOf(g, int(member)).Signer(g.Sum([]Sharing{Sharing(raw)})))
		}
	})
}
