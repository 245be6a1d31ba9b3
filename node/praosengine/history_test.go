package praosengine_test

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/harness/nodetest"
)

// history records the chains of a cluster's nodes over their restarts, and checks their finality.
type history struct {
	c           *cluster
	parents     map[chain.Hash]chain.Hash
	tips, final []chain.Tip // by machine, as last observed
	everFinal   map[chain.BlockNo]chain.Tip
}

func newHistory(c *cluster) *history {
	return &history{
		c: c, parents: map[chain.Hash]chain.Hash{}, everFinal: map[chain.BlockNo]chain.Tip{},
		tips: make([]chain.Tip, len(c.At)), final: make([]chain.Tip, len(c.At)),
	}
}

// observe records the chain of a running node. Call it at least once in k blocks.
func (h *history) observe(i int) {
	headers := nodetest.Query(h.c, h.c.Node(i).Selection).Fragment
	for n := range headers.Len() {
		h.parents[headers.At(n).Hash()] = headers.At(n).Prev()
	}
	final := headers.Anchor()
	h.c.GreaterOrEqual(final.BlockNo, h.final[i].BlockNo, "node %d has lost final blocks", i)
	if other, ok := h.everFinal[final.BlockNo]; ok {
		h.c.Equal(other.String(), final.String(), "node %d has another final block", i)
	}
	h.tips[i], h.final[i], h.everFinal[final.BlockNo] = headers.Tip(), final, final
}

// forked reports whether two of the nodes each have depth blocks or more that the other lacks.
func (h *history) forked(nodes []int, depth int) bool {
	for _, i := range nodes {
		for _, j := range nodes {
			a, b := h.tips[i], h.tips[j]
			if at := int(min(a.BlockNo, b.BlockNo)) - depth + 1; at > 0 && h.ancestor(a, at) != h.ancestor(b, at) {
				return true
			}
		}
	}
	return false
}

func (h *history) ancestor(tip chain.Tip, height int) chain.Hash {
	hash := tip.Point.Hash
	for range int(tip.BlockNo) - height {
		hash = h.parents[hash]
	}
	return hash
}

// checkOnChainOf checks that a node's chain has every block that was ever final at any node.
func (h *history) checkOnChainOf(i int) {
	for height, final := range h.everFinal {
		h.c.Equal(final.Point.Hash, h.ancestor(h.tips[i], int(height)), "final block %v", final)
	}
}
