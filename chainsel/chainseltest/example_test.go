package chainseltest_test

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/chainsel/chainseltest"
)

// byLength prefers the longer chain, and forgets to break ties.
type byLength struct{}

func (byLength) Compare(a, b chain.Tip) int { return int(a.BlockNo) - int(b.BlockNo) }

// Without a rule for ties, two nodes could stay on different chains of one length.
func ExampleOrder() {
	fmt.Println(chainseltest.Order(chainsel.Longest{}))
	fmt.Println(chainseltest.Order(byLength{}))
	// Output:
	// <nil>
	// chainseltest: 0 for #0 0@00000000 and #0 0@01000000: 0 is for equal tips alone
}
