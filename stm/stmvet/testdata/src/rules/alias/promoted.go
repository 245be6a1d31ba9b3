package alias

import "kit/stm"

type (
	scores  map[string]int
	results struct {
		byName scores
		rounds int
	}
	season struct{ results }
)

func (s scores) put[N ~int](name string, n N) { s[name] = int(n) }

func promotedKeys(tx *stm.Tx, v *stm.Var[scores]) {
	s := season{rounds: 1, byName: v.Get(tx)}
	s.rounds++
	s.byName["a"] = 1 // want `the write to s.byName`
}

func genericMethod(tx *stm.Tx, v *stm.Var[scores]) {
	v.Get(tx).put[int]("a", 1) // want `\[mutate\]`
}
