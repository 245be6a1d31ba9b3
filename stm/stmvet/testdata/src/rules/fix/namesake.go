package fix

import (
	"kit/stm"
	slices "sort"
)

func namesake(tx *stm.Tx, v *stm.Var[[]int]) {
	slices.Ints(nil)
	v.Set(tx, append(v.Get(tx), 1)) // want `the append`
}
