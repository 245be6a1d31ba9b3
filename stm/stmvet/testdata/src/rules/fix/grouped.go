// Package fix: the import that a fix adds, and the appends that get none.
package fix

import (
	"kit/stm"
)

type holder struct{ a, b stm.Var[[]int] }

func inALiteralInALoop(h *holder) (bodies []func(*stm.Tx)) {
	for range 2 {
		bodies = append(bodies, func(tx *stm.Tx) {
			h.a.Set(tx, append(h.a.Get(tx), 1)) // want `the append`
		})
	}
	return bodies
}

func (h *holder) Get(tx *stm.Tx) []int    { return h.a.Get(tx) }
func (h *holder) Set(tx *stm.Tx, l []int) {}

func unfixed(tx *stm.Tx, h *holder) {
	h.b.Set(tx, append(h.a.Get(tx), 1)) // want `the append`
	h.Set(tx, append(h.Get(tx), 1))     // want `the append`
	l := h.a.Get(tx)
	_ = append(l, 1) // want `the append`
}

type other struct{ stm.Var[[]int] }

func (o *other) Set(tx *stm.Tx, l []int) {}

func notTheSetOfAVar(tx *stm.Tx, o *other) {
	o.Set(tx, append(o.Get(tx), 1)) // want `the append`
}
