package campaign

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
)

// Set is a set of node numbers below 64. Bit i stands for node i.
type Set uint64

func firstNodes(n int) Set { return 1<<n - 1 }

// Has reports whether node is in the set.
func (s Set) Has(node int) bool { return s>>node&1 == 1 }

// Len returns the number of nodes.
func (s Set) Len() int { return bits.OnesCount64(uint64(s)) }

// List returns the nodes in ascending order.
func (s Set) List() []int {
	nodes := make([]int, 0, s.Len())
	for ; s != 0; s &= s - 1 {
		nodes = append(nodes, bits.TrailingZeros64(uint64(s)))
	}
	return nodes
}

// String lists the nodes.
func (s Set) String() string { return fmt.Sprint(s.List()) }

// pick returns a random node of a set that is not empty.
func (s Set) pick(r *rand.Rand) int { return s.List()[r.IntN(s.Len())] }
