package alias

import (
	"slices"

	"kit/stm"
)

// Each function takes a value along another kind of statement.

var numbers stm.Var[[]int]

func bump(l []int) int { l[0]++; return 0 }

func everyClause(tx *stm.Tx, c bool, x any) {
	var l = numbers.Get(tx)
	defer bump(l)                   // want `bump changes`
	if _ = bump(l); bump(l) > bump( // want `bump changes` `bump changes` `bump changes`
		l) {
	} else {
		(l[0])++ // want `the write`
	}
	for bump(l); bump(l) > 0; bump(l) { // want `bump changes` `bump changes` `bump changes`
		l[1]++ // want `the write`
	}
	switch bump(l); { // want `bump changes`
	case bump(l) > 0: // want `bump changes`
	}
	switch bump(l); x.(type) { // want `bump changes`
	}
	_ = []int{0}[bump(l)] // want `bump changes`
}

func inSelect(tx *stm.Tx, ch chan []int) {
	l, m := numbers.Get(tx), numbers.Get(tx)
	select { // want `a select`
	case l = <-ch:
		m[0]++ // want `the write`
	}
	l[0]++
}

func onOneBranch(tx *stm.Tx, c bool) {
	var a, b, d []int
	e, f := numbers.Get(tx), numbers.Get(tx)
	if c {
		a = numbers.Get(tx)
	}
	switch {
	case c:
		b, e = numbers.Get(tx), nil
	case len(a) > 0:
		e[0]++ // want `the write`
		d = numbers.Get(tx)
		break
	}
	switch {
	case c:
		f = nil
	}
	a[0]++ // want `the write`
	b[0]++ // want `the write`
	d[0]++ // want `the write`
	f[0]++ // want `the write`
}

func pathsThatEnd(tx *stm.Tx, n int) {
	var l []int
	if n == 0 {
		l = numbers.Get(tx)
		return
	}
	if n == 1 {
		l = numbers.Get(tx)
		panic(l)
	}
	for range n {
		var m []int
		if n == 2 {
			m = numbers.Get(tx)
			continue
		}
		m[0]++
	}
	l[0]++
}

func jumps(tx *stm.Tx, n int) {
	var a, b []int
outer:
	for range n {
		a[0]++ // want `the write`
		for range n {
			switch n {
			case 0:
				a = numbers.Get(tx)
				continue outer
			case 1:
				b = numbers.Get(tx)
				break outer
			}
		}
		b[0]++
		a = nil
	}
	b[0]++ // want `the write`
}

func continuedFromASwitch(tx *stm.Tx, n int) {
	var l []int
	for range n {
		l[0]++ // want `the write`
		switch n {
		case 0:
			l = numbers.Get(tx)
			continue
		}
		l = nil
	}
}

func named(tx *stm.Tx) (l []int) {
	l = numbers.Get(tx)
	return
}

func load(tx *stm.Tx, into *[]int) bool {
	*into = numbers.Get(tx)
	return true
}

func detach(l *[]int) { *l = slices.Clone(*l) }

func (b board) first() *job { return &b.rows[0] }

func throughCalls(tx *stm.Tx) {
	named(tx)[0]++ // want `the write`
	var l []int
	load(tx, &l)
	l[0]++ // want `the write`
	detach(&l)
	l[0]++
	p := new(numbers.Get(tx))
	(*p)[0]++ // want `the write`
	detach(p)
	(*p)[0]++
	state.Get(tx).first().tries++        // want `the write`
	bumpAll(l, numbers.Get(tx))          // want `bumpAll changes`
	bumpAll([][]int{numbers.Get(tx)}...) // want `bumpAll changes`
	bumpAll()
	fetch := func() { l = numbers.Get(tx); return }
	fetch()
	l[0]++ // want `the write`
	excused(l)
}

func bumpAll(lists ...[]int) { lists[0][0]++ }

func excused(l []int) { l[0]++ } //stmvet:ok the callers own the list

func onlyNilNeedsNoCopy(tx *stm.Tx, copied bool) {
	a, b := numbers.Get(tx), numbers.Get(tx)
	if a != nil {
		a[0]++ // want `the write`
	}
	if !copied {
		b, copied = nil, true
	} else {
		b[0]++ // want `the write`
	}
}

func eitherPart(tx *stm.Tx, c bool) {
	b := board{nil, state.Get(tx).rows, nil, nil, nil}
	if c {
		b = board{job: state.Get(tx).job}
	}
	b.rows[0].tries++ // want `the write`
	b.tries++         // want `the write`
	b.byName["a"] = nil
	if c {
		b = state.Get(tx)
	}
	b.byName["a"] = nil // want `the write`
}

func second(_, l []int) { l[0]++ }

func secondOfSeveral(tx *stm.Tx) {
	a, b := []int{0}, numbers.Get(tx)
	var c, d = a, b
	a[0]++
	b[0]++ // want `the write`
	c[0]++
	d[0]++ // want `the write`
	second(b, a)
	second(a, b)  // want `second changes`
	bumpAll(b, a) // want `bumpAll changes`
}

func orOwn(l []int) []int {
	if len(l) > 0 {
		return l
	}
	return []int{0}
}

func fresh(l []int) (result []int) {
	result[0]++ // nil at every call
	result = l
	return
}

func never([]int) int { panic("never") }

func outer(l []int)  { middle(l) }
func middle(l []int) { inner(l) }
func inner(l []int)  { bump(l) }

func resultsAndDepth(tx *stm.Tx) {
	l := numbers.Get(tx)
	orOwn(l)[0]++ // want `the write`
	fresh(l)
	fresh(l)
	outer(l)        // want `outer changes`
	l[never(l)] = 1 // want `the write`
}

// A Get returns the body's own value only where the Set has certainly run.
func setOnOnePath(tx *stm.Tx, c bool) {
	if c {
		numbers.Set(tx, []int{0})
	}
	numbers.Get(tx)[0]++ // want `the write`
}

func setFurtherDown(tx *stm.Tx, n int) {
	var l []int
	for range n {
		l = numbers.Get(tx)
		numbers.Set(tx, []int{0})
	}
	l[0]++ // want `the write`
}

func anotherFieldIsNil(tx *stm.Tx) {
	b := state.Get(tx)
	if b.extra != nil {
		b.rows = nil
	}
	b.rows[0].tries++ // want `the write`
}
