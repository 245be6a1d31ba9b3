package threshold

import (
	"crypto/sha512"
	"errors"
	"fmt"
	"slices"

	"github.com/consensys/gnark-crypto/ecc/bls12-381/fr"

	"github.com/synodkit/synod/chain"
)

// Sharing is an encoded dealing, or a sum of dealings. It is public.
type Sharing string

// ID returns the sharing's hash, which is zero for the empty sharing.
func (s Sharing) ID() chain.Hash {
	if s == "" {
		return chain.Hash{}
	}
	return chain.HashOf([]byte(s))
}

// String returns the beginning of the ID.
func (s Sharing) String() string { return fmt.Sprintf("%.8s", s.ID()) }

// Part names one dealing in a sharing.
type Part struct {
	Dealer uint16
	Open   []uint16 // the members whose shares are not encrypted, ascending
}

type sharing struct {
	Parts       []Part // ascending by dealer
	Commitments []string
	Shares      [][fr.Bytes]byte
}

func (x sharing) share(member int) fr.Element { return *new(fr.Element).SetBytes(x.Shares[member][:]) }

// decode returns the zero value for what is no sharing.
func (s *Scheme) decode(raw Sharing) sharing {
	decoded, _ := s.codec.Decode([]byte(raw)) // nil after an error
	x, _ := decoded.(sharing)
	return x
}

// Group is the members that share a key. Any Threshold of its shares can sign.
type Group struct {
	*Scheme
	Members, Threshold int
	Owners             []int // the member that holds each share
}

// Parts checks the form of a sharing, and returns the dealings that it claims to be the sum of.
func (g Group) Parts(raw Sharing) ([]Part, error) {
	x := g.decode(raw)
	if len(x.Commitments) != g.Threshold || len(x.Shares) != len(g.Owners) {
		return nil, fmt.Errorf("a sharing has %d commitments and %d shares instead of %d and %d", len(x.Commitments), len(x.Shares), g.Threshold, len(g.Owners))
	}
	for _, c := range x.Commitments {
		if len(c) != g.keyBytes {
			return nil, fmt.Errorf("a commitment has %d bytes instead of %d", len(c), g.keyBytes)
		}
	}
	var dealers []uint16
	for _, p := range x.Parts {
		dealers = append(dealers, p.Dealer)
		if !g.ascending(p.Open) {
			return nil, fmt.Errorf("the open shares of dealer %d are not ascending and below %d", p.Dealer, g.Members)
		}
	}
	if !g.ascending(dealers) {
		return nil, fmt.Errorf("the dealers of a sharing are not ascending and below %d", g.Members)
	}
	return x.Parts, nil
}

func (g Group) ascending(members []uint16) bool {
	for i, m := range members {
		if int(m) >= g.Members || i > 0 && m <= members[i-1] {
			return false
		}
	}
	return true
}

// CheckDealing verifies all that is public in one member's dealing.
func (g Group) CheckDealing(raw Sharing) (Part, error) {
	parts, err := g.Parts(raw)
	if err != nil {
		return Part{}, err
	}
	if len(parts) != 1 {
		return Part{}, fmt.Errorf("a dealing has %d dealers instead of 1", len(parts))
	}
	// One linear combination checks all open shares. Its weights follow from the whole dealing.
	x, factors, combined := g.decode(raw), make(fr.Vector, g.Threshold), fr.Element{}
	challenge, weight := hashToScalar([]byte(raw)), fr.One()
	for i, owner := range g.Owners {
		if !slices.Contains(parts[0].Open, uint16(owner)) {
			continue
		}
		share, row := x.share(i), fr.Vector(powers(i, g.Threshold))
		combined.Add(&combined, share.Mul(&share, &weight))
		row.ScalarMul(row, &weight)
		factors.Add(factors, row)
		weight.Mul(&weight, &challenge)
	}
	key, err := g.curve.sumKeys(x.Commitments, factors)
	if err != nil {
		return Part{}, fmt.Errorf("a commitment is not a point of the group: %w", err)
	}
	if key != g.curve.publicKey(combined) {
		return Part{}, errors.New("an open share does not match the commitments")
	}
	return parts[0], nil
}

// Sum adds checked dealings, which must be ascending by dealer.
func (g Group) Sum(dealings []Sharing) Sharing {
	sum, columns := sharing{Shares: make([][fr.Bytes]byte, len(g.Owners))}, make([][]string, g.Threshold)
	for _, raw := range dealings {
		x := g.decode(raw)
		sum.Parts = append(sum.Parts, x.Parts...)
		for i, c := range x.Commitments {
			columns[i] = append(columns[i], c)
		}
		for member := range x.Shares {
			a, b := sum.share(member), x.share(member)
			sum.Shares[member] = a.Add(&a, &b).Bytes()
		}
	}
	ones := slices.Repeat([]fr.Element{fr.One()}, len(dealings))
	for _, column := range columns {
		c, _ := g.curve.sumKeys(column, ones) // checked commitments are points
		sum.Commitments = append(sum.Commitments, c)
	}
	return Sharing(g.codec.Append(nil, sum))
}

// Member is one member of a group, with its secrets.
type Member struct {
	Group
	Self int

	// Secret returns a value that only Self and the other member know, which may be Self. It must
	// differ from one group to the next, or pads would be used twice.
	Secret func(other int, purpose string) [32]byte
}

// hashToScalar reduces 512 bits, so that the result has no usable bias.
func hashToScalar(b []byte) fr.Element {
	wide := sha512.Sum512(b)
	return *new(fr.Element).SetBytes(wide[:])
}

func (m Member) scalar(other int, purpose string) fr.Element {
	secret := m.Secret(other, purpose)
	return hashToScalar(secret[:])
}

// pad returns what encrypts a share. m is its dealer or its recipient.
func (m Member) pad(p Part, share int) fr.Element {
	recipient := m.Owners[share]
	if slices.Contains(p.Open, uint16(recipient)) {
		return fr.Element{}
	}
	other := recipient
	if other == m.Self {
		other = int(p.Dealer)
	}
	return m.scalar(other, fmt.Sprintf("pad from %d to %d", p.Dealer, share))
}

// Deal returns the member's dealing with some shares open. The polynomial is always the same.
func (m Member) Deal(open []uint16) Sharing {
	x, coefficients := sharing{Parts: []Part{{uint16(m.Self), open}}}, make(fr.Vector, m.Threshold)
	for i := range coefficients {
		coefficients[i] = m.scalar(m.Self, fmt.Sprint("coefficient ", i))
		x.Commitments = append(x.Commitments, m.curve.publicKey(coefficients[i]))
	}
	for i := range m.Owners {
		share, pad := coefficients.InnerProduct(powers(i, m.Threshold)), m.pad(x.Parts[0], i)
		x.Shares = append(x.Shares, share.Add(&share, &pad).Bytes())
	}
	return Sharing(m.codec.Append(nil, x))
}

// Signer decrypts the member's shares, and returns a function that concatenates a signature of each. It
// returns nil if a share does not match the commitments.
func (m Member) Signer(raw Sharing) func(message []byte) string {
	x, shares := m.decode(raw), []fr.Element(nil)
	for i, owner := range m.Owners {
		if owner != m.Self {
			continue
		}
		share := x.share(i)
		for _, p := range x.Parts {
			pad := m.pad(p, i)
			share.Sub(&share, &pad)
		}
		if m.curve.publicKey(share) != m.keyOf(x, i) {
			return nil
		}
		shares = append(shares, share)
	}
	return func(message []byte) string {
		var signatures []byte
		for _, share := range shares {
			signatures = append(signatures, m.curve.sign(share, message)...)
		}
		return string(signatures)
	}
}
