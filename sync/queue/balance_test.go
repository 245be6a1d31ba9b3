package queue

import (
	"cmp"
	"math/rand/v2"
	"testing"
)

// Only a removal can leave the higher side of a node with two subtrees of equal height.
func TestTreeStaysBalancedWhileItShrinks(t *testing.T) {
	const size = 64
	o, random := order[int](cmp.Compare[int]), rand.New(rand.NewPCG(1, 2))
	for range 20 {
		var root *node[int]
		for _, e := range random.Perm(size) {
			root = o.with(root, e)
		}
		for _, e := range random.Perm(size) {
			root = o.without(root, e)
			balanced(t, root)
		}
	}
}
