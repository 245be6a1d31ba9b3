package rule

import (
	"fmt"
	"math"
)

// Choose returns a number in [0, n). A module draws it from env.Rand, and a model tries every one,
// so keep n small there. It panics if n < 1, or outside an action: a guard must depend on the state alone.
func Choose(tx *Tx, n int) int {
	if n < 1 {
		panic(fmt.Sprintf("rule: Choose among %d options; at least 1 is needed", n))
	}
	if !tx.inAction {
		panic("rule: Choose outside an action")
	}
	return tx.out.choose(n)
}

// choose implements sink.
func (m *module) choose(n int) int { return m.random.IntN(n) }

// choose implements sink.
func (m *machine) choose(n int) int {
	if n > math.MaxUint16 {
		panic(fmt.Sprintf("rule: Choose among %d options; a model allows %d", n, math.MaxUint16))
	}
	m.chose = m.chose || n > 1
	return m.vec.now.pick(n)
}
