package bootstrap

import "github.com/synodkit/synod/chain"

// authorsSearchMax is how many of a chain's newest headers are searched for the authors of a majority.
const authorsSearchMax = 256

// Producers says who has made a block, and how much that producer weighs.
type Producers[Key comparable] struct {
	Author   func(*chain.Header) Key
	WeightOf func(Key) uint64
	Total    uint64
}

// VouchedHeight returns the height up to which a chain makes final only blocks that a majority has built on,
// or 0. A block is final below k others. Authors before such a block do not vouch for what
// follows it, which may be a minority's fork.
func (p Producers[Key]) VouchedHeight(headers chain.Fragment, k int) chain.BlockNo {
	authors := map[Key]bool{}
	var weight uint64
	for i := headers.Len() - 1; i >= max(0, headers.Len()-authorsSearchMax); i-- {
		if author := p.Author(headers.At(i)); !authors[author] {
			authors[author] = true
			weight += p.WeightOf(author)
		}
		if weight > p.Total/2 {
			return headers.At(i).BlockNo() + chain.BlockNo(k)
		}
	}
	return 0
}
