// Package alias: the ways on which a value that was read comes to a write.
package alias

import (
	"maps"
	"math/big"
	"slices"

	"kit/stm"
	"kit/stm/tmap"
)

type job struct{ tries int }

type board struct {
	*job
	rows   []job
	byName map[string]*job
	total  *big.Int
	extra  any
}

var state stm.Var[board]

func aliases(tx *stm.Tx, jobs *tmap.Map[string, *job]) {
	b := state.Get(tx)
	b.tries++ // want `the write to b.tries`
	row := &b.rows[0]
	*row = job{}                                            // want `the write to \*row`
	maps.Clone(b.byName)["a"].tries++                       // want `the write`
	slices.Collect(maps.Values(b.byName))[0].tries++        // want `the write`
	b.total.Add(b.total, big.NewInt(int64(b.total.Sign()))) // want `b.total.Add changes`
	other := &board{rows: b.rows}
	other.rows[0].tries++ // want `the write`
	var all []*job
	for _, j := range jobs.All(tx) {
		j.tries++ // want `the write`
		all = append(all, j)
	}
	all[0].tries++ // want `the write`
	for _, copied := range b.rows {
		copied.tries++
	}
	switch x := b.extra.(type) {
	case []int:
		x[0]++ // want `the write`
	}
	stm.OrElse(tx, state.Get, state.Get).rows[0].tries++ // want `the write`
}

func found(tx *stm.Tx) {
	var best *job
	for _, j := range state.Get(tx).byName {
		if j.tries == 0 {
			best = j
			break
		}
	}
	best.tries++ // want `the write`
}

func (j *job) retry()       { j.tries++ }
func (b *board) add()       { b.rows = append(b.rows, job{}) }
func rows(tx *stm.Tx) []job { return state.Get(tx).rows }

func reset[S ~[]E, E any](s S) {
	if len(s) > 0 {
		s[0] = *new(E)
		reset(s[1:])
	}
}

func grown(b board) board {
	b.add()
	return b
}

func helpers(tx *stm.Tx) {
	rows(tx)[0].retry() // want `retry changes a value that transactions share, by the write to j.tries \(alias.go:\d+\)`
	reset(rows(tx))     // want `reset changes`
	reset(slices.Clone(rows(tx)))
	state.Update(tx, grown)            // want `grown changes`
	bump := func(j *job) { j.tries++ } // want `the write`
	bump(state.Get(tx).job)
}

// A fix that added a Set would bring the rows back.
func taken(tx *stm.Tx) {
	b := state.Get(tx)
	state.Set(tx, board{})
	slices.Reverse(b.rows) // want `slices.Reverse changes`
}
