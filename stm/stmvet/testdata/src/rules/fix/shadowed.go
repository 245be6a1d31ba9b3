package fix

import "kit/stm"

func shadowed(tx *stm.Tx, slices *stm.Var[[]int]) {
	slices.Set(tx, append(slices.Get(tx), 1)) // want `the append`
}
