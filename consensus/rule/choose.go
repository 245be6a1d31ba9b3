package rule

import (
	"fmt"
	"math"
	"math/bits"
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
	if now := &m.vec.now; n > math.MaxUint16 && (now.steered != nil || now.used < len(now.path)) {
		// A steered walk, or its replay, draws from evenly spaced options, as for a sample by weight.
		hi, lo := bits.Mul64(uint64(now.pick(math.MaxUint16)), uint64(n))
		option, _ := bits.Div64(hi, lo, math.MaxUint16)
		return int(option)
	}
	if n > math.MaxUint16 {
		panic(fmt.Sprintf("rule: Choose among %d options; a model allows %d", n, math.MaxUint16))
	}
	m.chose = m.chose || n > 1
	return m.vec.now.pick(n)
}
