package algorand

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/big"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// sortition returns how many of stake units win a seat, if each does with probability size/total.
// That is the least j for which output/2^256 < P(X <= j), where X has the binomial distribution.
//
// The exact sums would have stake*log(total) bits. So it encloses them between bounds that are rounded
// outwards, in software, and doubles the precision until the bounds give the same answer.
func sortition(output chain.Hash, stake, total, size uint64) uint64 {
	if size >= total {
		return stake
	}
	x := new(big.Float).SetInt(new(big.Int).SetBytes(output[:]))
	x.SetMantExp(x, -8*len(output))
	for precision := uint(128); ; precision *= 2 {
		low := newBinomial(stake, total, size, precision, big.ToZero)
		high := newBinomial(stake, total, size, precision, big.AwayFromZero)
		// A sum that cannot be told from the output at the highest precision counts as equal to it.
		for low.j < stake && (x.Cmp(&high.sum) >= 0 || precision == precisionMax && x.Cmp(&low.sum) >= 0) {
			low.advance()
			high.advance()
		}
		if low.j == stake || x.Cmp(&low.sum) < 0 {
			return low.j
		}
	}
}

const precisionMax = 4096

// binomial has P(X = j) and P(X <= j). All operands are positive and all divisors are exact, so the
// results err only in the direction of the rounding.
type binomial struct {
	trials, j       uint64
	odds, term, sum big.Float
	factor, product big.Float // scratch
}

func newBinomial(stake, total, size uint64, precision uint, mode big.RoundingMode) *binomial {
	b, miss := &binomial{trials: stake}, new(big.Float)
	for _, f := range []*big.Float{miss, &b.odds, &b.term, &b.sum, &b.factor, &b.product} {
		f.SetPrec(precision).SetMode(mode)
	}
	b.odds.SetUint64(size).Quo(&b.odds, b.factor.SetUint64(total-size))
	miss.SetUint64(total-size).Quo(miss, b.factor.SetUint64(total))
	b.term.SetUint64(1)
	for n := stake; n > 0; n /= 2 {
		if n%2 == 1 {
			b.term.Mul(&b.term, miss)
		}
		miss.Mul(miss, miss)
	}
	b.sum.Set(&b.term)
	return b
}

func (b *binomial) advance() {
	b.product.Mul(&b.term, b.factor.SetUint64(b.trials-b.j))
	b.j++
	b.product.Quo(&b.product, b.factor.SetUint64(b.j))
	b.sum.Add(&b.sum, b.term.Mul(&b.product, &b.odds))
}

// credential proves a member's seats in one step. Votes have none if all of the weight votes.
type credential struct {
	Voter rule.Peer
	Seats uint64
	Proof string
}

func (p *protocol) seats(e host.Epoch, q tickets, member rule.Peer, s step, output chain.Hash) uint64 {
	stake, total := q.stake(e, member)
	return sortition(output, stake, total, p.params.committee(s).Size)
}

// draw returns the replica's credential, which may have no seat, and its VRF output.
func (p *protocol) draw(e host.Epoch, q tickets, at slot) (credential, chain.Hash) {
	if !e.Voting() {
		return credential{}, chain.Hash{}
	}
	output, proof := e.Keys.Prove(q.ticketInput(at))
	return credential{e.Self, p.seats(e, q, e.Self, at.Step, output), string(proof)}, output
}

// checkCredential returns the VRF output of a credential with at least one seat.
func (p *protocol) checkCredential(e host.Epoch, q tickets, at slot, author rule.Peer, c credential) (chain.Hash, error) {
	output, ok := e.Keys.Verify(e.Members.At(int(author)).ID, q.ticketInput(at), []byte(c.Proof))
	if !ok || c.Voter != author {
		return output, fmt.Errorf("algorand: the credential is not that of member %d for %v", author, at)
	}
	if seats := p.seats(e, q, author, at.Step, output); seats != c.Seats || seats == 0 {
		return output, fmt.Errorf("algorand: member %d speaks with %d seats in %v, and has won %d", author, c.Seats, at, seats)
	}
	return output, nil
}

// priority returns the lowest of one hash per seat, so that proposers win in proportion to stake.
func priority(output chain.Hash, seats uint64) (lowest chain.Hash) {
	for i := range seats {
		if h := chain.HashOf(binary.BigEndian.AppendUint64(output[:], i)); i == 0 || bytes.Compare(h[:], lowest[:]) < 0 {
			lowest = h
		}
	}
	return lowest
}
