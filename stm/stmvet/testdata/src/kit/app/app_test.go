package app

import (
	"fmt"

	"kit/stm"
)

// A test file is exempt from the rule order, and from no other.
func keys(tx *stm.Tx, m map[int]bool) (all []int) {
	for k := range m {
		all = append(all, k)
	}
	fmt.Println(all) // want `fmt.Println`
	return all
}
