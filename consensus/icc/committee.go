package icc

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/threshold"
)

// committee is the members that made a key, with their weights at that time. Any third of that weight has a
// threshold of shares, and so do the correct supporters of a transcript.
type committee struct {
	Context   chain.Hash // of the pads that encrypt the shares
	Holders   []holder
	Threshold uint16
}

type holder struct {
	ID     consensus.ID
	Weight consensus.Weight
	Shares uint16
}

const (
	sharesMax = 512 // unless there are more members; a dealing must fit into a fact

	// A key outlasts its epoch until one part in driftDivisor of the weight has moved.
	driftDivisor = 16
)

// committeeOf returns the committee for a new key. In version 0 each member has one share. A weighted
// committee has as few as keep the key from any members with less than a quarter of the weight.
func committeeOf(e host.Epoch, weighted bool) committee {
	c := allot(e, func(consensus.Weight) uint64 { return 1 })
	c.Context = e.Digest()
	if !weighted {
		return c
	}
	context, total, n := chain.HashOf(append([]byte("synod/icc/weighted/1"), c.Context[:]...)), e.Members.Total(), e.Members.Len()
	for shares := n; !c.secret() && shares <= max(n, sharesMax); shares += 1 + shares/8 {
		if finer := allot(e, func(w consensus.Weight) uint64 { return scale(uint64(shares), w, total) }); finer.Threshold > 0 {
			c = finer
		}
	}
	c.Context = context
	return c
}

func allot(e host.Epoch, shares func(consensus.Weight) uint64) (c committee) {
	for _, m := range e.Members.Members() {
		c.Holders = append(c.Holders, holder{m.ID, m.Weight, uint16(shares(m.Weight))})
	}
	c.Threshold = c.fewestShares(consensus.OneThird(e.Members.Total()))
	return c
}

// scale returns x*part/whole, rounded down. part must not exceed whole.
func scale(x uint64, part, whole consensus.Weight) uint64 {
	high, low := bits.Mul64(x, uint64(part))
	quotient, _ := bits.Div64(high, low, uint64(whole))
	return quotient
}

func (c committee) totals() (weight consensus.Weight, shares uint16) {
	for _, h := range c.Holders {
		weight, shares = weight+h.Weight, shares+h.Shares
	}
	return weight, shares
}

// fewestShares returns a number of shares that any holders with so much weight reach. It takes the holders
// with the fewest shares for their weight, and a fraction of the last.
func (c committee) fewestShares(weight consensus.Weight) (shares uint16) {
	for _, h := range slices.SortedFunc(slices.Values(c.Holders), compareDensity) {
		if h.Weight >= weight {
			return shares + h.Shares - uint16(scale(uint64(h.Shares), h.Weight-weight, h.Weight))
		}
		shares, weight = shares+h.Shares, weight-h.Weight
	}
	return shares
}

func compareDensity(a, b holder) int {
	highA, lowA := bits.Mul64(uint64(a.Shares), uint64(b.Weight))
	highB, lowB := bits.Mul64(uint64(b.Shares), uint64(a.Weight))
	return cmp.Or(cmp.Compare(highA, highB), cmp.Compare(lowA, lowB))
}

// secret reports whether holders with less than a quarter of the weight stay below the threshold.
func (c committee) secret() bool {
	total, shares := c.totals()
	return shares-c.fewestShares(total-(total-1)/4) < c.Threshold
}

// serves reports whether the key's correct supporters still reach the threshold under other members. All
// weight that holders have lost may be faulty, besides a third of the present weight.
func (c committee) serves(members *consensus.Set) bool {
	total, _ := c.totals()
	lost := total
	for _, h := range c.Holders {
		if i, stays := members.Index(h.ID); stays {
			lost -= min(h.Weight, consensus.Weight(scale(uint64(total), members.At(i).Weight, members.Total())))
		}
	}
	return lost <= total/driftDivisor && c.fewestShares(consensus.OneThird(total)-lost) >= c.Threshold
}

// sharesOf returns the numbers of a member's shares.
func (c committee) sharesOf(id consensus.ID) (shares []int) {
	first := 0
	for _, h := range c.Holders {
		for i := 0; h.ID == id && i < int(h.Shares); i++ {
			shares = append(shares, first+i)
		}
		first += int(h.Shares)
	}
	return shares
}

// member returns the replica's part in a committee, to which it need not belong.
func (p *protocol) member(e host.Epoch, c committee) threshold.Member {
	m := threshold.Member{Group: threshold.Group{Scheme: p.scheme, Members: len(c.Holders), Threshold: int(c.Threshold)}, Self: len(c.Holders)}
	for i, h := range c.Holders {
		m.Owners = append(m.Owners, slices.Repeat([]int{i}, int(h.Shares))...)
		if e.Voting() && h.ID == e.Members.At(int(e.Self)).ID {
			m.Self = i
		}
	}
	m.Secret = func(other int, purpose string) [32]byte {
		return e.Keys.Secret(c.Holders[other].ID, slices.Concat([]byte("synod/icc/key/1"), c.Context[:], []byte(purpose)))
	}
	return m
}

// sharedKey is the content of a transcript. A weighted transcript encodes both fields, so that later epochs
// can use it. One of version 0 is only the sum, and begins with another byte.
type sharedKey struct {
	Committee committee
	Sum       threshold.Sharing
}

func isWeighted(transcript threshold.Sharing) bool { return transcript != "" && transcript[0] == 1 }

func (p *protocol) encodeKey(k sharedKey) threshold.Sharing {
	return threshold.Sharing(p.keys.Append(nil, k))
}

// decodeKey returns the zero value for a malformed weighted transcript.
func (p *protocol) decodeKey(e host.Epoch, transcript threshold.Sharing) sharedKey {
	if !isWeighted(transcript) {
		return sharedKey{committeeOf(e, false), transcript}
	}
	decoded, _ := p.keys.Decode([]byte(transcript)) // nil after an error
	k, _ := decoded.(sharedKey)
	return k
}

// inheritedKey returns the transcript that an epoch takes over, or "". It does not depend on the version
// that is running: a weighted key exists only once a quorum has switched.
func (p *protocol) inheritedKey(e host.Epoch) threshold.Sharing {
	last, _ := p.decodePackage(e.Handover) // zero without one
	if isWeighted(last.Key) && p.decodeKey(e, last.Key).Committee.serves(e.Members) {
		return last.Key
	}
	return ""
}
