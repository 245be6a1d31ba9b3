package alias

import (
	"slices"

	"kit/stm"
	"kit/stm/tmap"
)

// With copies, a transfer to oneself would gain one.
func transfer(tx *stm.Tx, jobs *tmap.Map[string, *job], from, to string) {
	a, _ := jobs.Get(tx, from)
	b, _ := jobs.Get(tx, to)
	a.tries-- // want `the write`
	b.tries++ // want `the write`
	jobs.Set(tx, from, a)
	jobs.Set(tx, to, b)
}

func setSometimes(tx *stm.Tx, v *stm.Var[*job]) {
	j := v.Get(tx)
	j.tries++ // want `the write`
	if j.tries > 3 {
		v.Set(tx, j)
	}
}

func returnsEarly(tx *stm.Tx, v *stm.Var[*job]) {
	j := v.Get(tx)
	j.tries++ // want `the write`
	if j.tries < 3 {
		return
	}
	v.Set(tx, j)
}

func setElsewhere(tx *stm.Tx, all *stm.Var[[]*job], last *stm.Var[*job]) {
	for _, j := range all.Get(tx) {
		j.tries++ // want `the write`
		last.Set(tx, j)
	}
}

func replacedMeanwhile(tx *stm.Tx, v *stm.Var[*job], replace func(*stm.Tx)) {
	j := v.Get(tx)
	replace(tx)
	j.tries++ // want `the write`
}

func readThroughAlias(tx *stm.Tx, v *stm.Var[[]int]) int {
	l := v.Get(tx)
	head := l[:1]
	l[0]++ // want `the write`
	v.Set(tx, l)
	return head[0]
}

func writtenAfterSet(tx *stm.Tx, v *stm.Var[*job]) {
	j := v.Get(tx)
	retry := func() { j.tries++ } // want `the write`
	v.Set(tx, j)
	retry()
}

func scratchField(tx *stm.Tx) {
	b := state.Get(tx)
	b.extra = nil
	b.rows[0].tries++ // want `the write`
}

func missingKey(tx *stm.Tx, v *stm.Var[map[int]map[int]bool], sets *tmap.Map[int, map[int]bool]) {
	delete(v.Get(tx)[1], 2) // want `delete changes`
	set, _ := sets.Get(tx, 1)
	delete(set, 2) // want `delete changes`
}

func indexWithEffect(tx *stm.Tx, v *stm.Var[[]*job], next func() int) {
	v.Get(tx)[next()].tries++ // want `the write`
}

func resultDropped(tx *stm.Tx, v *stm.Var[[]int]) {
	l := v.Get(tx)
	_ = slices.Delete(l, 0, 1) // want `slices.Delete changes`
	v.Set(tx, l[:len(l)-1])
}
