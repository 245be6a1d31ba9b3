package dashboard

import (
	"cmp"
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
)

// branch is a chain that some nodes have selected. A node that only lags is on the chain it lags on.
type branch struct {
	Head   int     `json:"head"`             // the node that stands for it
	Shared *uint64 `json:"shared,omitempty"` // the last height that it shares with the first chain, if known
}

// groupByChain sets the chain of each node, and returns the chains, the longest live one first. It
// compares block hashes, so it tells a fork from a lag at any distance.
func (c *collector) groupByChain(ctx context.Context) (chains []branch) {
	ctx, cancel := env.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	order, before := make([]int, len(c.sources)), make([]int, len(c.sources))
	for i, s := range c.sources {
		order[i], before[i] = i, s.last.Chain
	}
	slices.SortStableFunc(order, func(i, j int) int { return bestFirst(c.sources[i].last, c.sources[j].last) })
	for _, i := range order {
		s := c.sources[i]
		s.last.Chain = slices.IndexFunc(chains, func(b branch) bool {
			head := c.sources[b.Head]
			same, known := c.agree(ctx, head, s, min(head.last.Status.Height, s.last.Status.Height))
			return same || !known && before[i] == before[b.Head]
		})
		if s.last.Chain < 0 {
			s.last.Chain, chains = len(chains), append(chains, branch{Head: i})
		}
	}
	for i := 1; i < len(chains); i++ {
		chains[i].Shared = c.lastShared(ctx, c.sources[chains[0].Head], c.sources[chains[i].Head])
	}
	for _, s := range c.sources {
		s.last.ShortFork = isShortFork(c.sources[chains[0].Head].last, s.last, chains[s.last.Chain].Shared)
	}
	return chains
}

// shortForkMax is how many blocks a fork of a healthy longest chain may reach before one side wins.
const shortForkMax = 4

// isShortFork reports whether two nodes differ only in a few blocks above shared, of which none is final.
func isShortFork(a, b nodeState, shared *uint64) bool {
	if shared == nil {
		return false
	}
	return max(a.Status.Height, b.Status.Height) <= *shared+shortForkMax && max(a.Status.Final, b.Status.Final) <= *shared
}

// bestFirst puts the nodes that answer first, and among those the highest.
func bestFirst(a, b nodeState) int {
	switch {
	case a.Silent == b.Silent:
		return cmp.Compare(b.Status.Height, a.Status.Height)
	case a.Silent:
		return 1
	}
	return -1
}

// lastShared bisects two different chains. It returns nil if they share nothing, or if the place is
// among blocks that cannot be read.
func (c *collector) lastShared(ctx context.Context, a, b *source) *uint64 {
	low, high := uint64(0), min(a.last.Status.Height, b.last.Status.Height)
	found, _ := c.agree(ctx, a, b, 0)
	for high-low > 1 {
		middle := low + (high-low)/2
		if same, known := c.agree(ctx, a, b, middle); same || !known { // pruned blocks are the old ones
			low, found = middle, same
		} else {
			high = middle
		}
	}
	if !found {
		return nil
	}
	return &low
}

// agree reports whether two nodes have the same block at a height, and whether it could find out.
func (c *collector) agree(ctx context.Context, a, b *source, height uint64) (same, known bool) {
	if a.last.Status.Genesis != b.last.Status.Genesis {
		height = 0
	}
	x, y := c.hashAt(ctx, a, height), c.hashAt(ctx, b, height)
	known = x != chain.Hash{} && y != chain.Hash{}
	return known && x == y, known
}

// hashAt returns the hash of a block at or below a node's tip, or zero.
func (c *collector) hashAt(ctx context.Context, s *source, height uint64) chain.Hash {
	if height == 0 {
		return s.last.Status.Genesis
	}
	hash, at := s.last.Status.Tip, s.last.Status.Height
	for ; at > height && c.blocks[hash].Height == at; at-- {
		hash = c.blocks[hash].Prev
	}
	if at == height {
		return hash
	}
	if !s.last.Silent {
		if found, _ := s.client.Headers(ctx, height, 1); len(found) > 0 && found[0].Height == height {
			return found[0].Hash
		}
	}
	return chain.Hash{}
}
