package rerun

import (
	"bytes"
	"container/list"
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"kit/stm"
)

type result struct {
	items []int
	count int
}

// Plain assignment of what this run has found is how a body returns more than one value.
func good(ctx context.Context, v *stm.Var[int], vs map[string]*int, keys [3]int) {
	var xs, ys, zs []int
	var r result
	var again func()
	n, k, j, runs := 0, 0, 0, 0
	var tries atomic.Int64
	m, out := map[int]int{}, map[string]int{}
	var buf bytes.Buffer
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		runs++ // counts the runs
		tries.Add(1)
		n = v.Get(tx)
		n++
		xs = xs[:0]
		for i := range n {
			xs = append(xs, i)
		}
		ys = append(xs, 1)
		ys = append(ys[:0], n)
		r = result{}
		r.count += n
		r.items = append(r.items, n)
		clear(m)
		m[n] = n
		buf.Reset()
		buf.WriteString("x")
		for k, v := range vs { // the keys of every run are the same
			out[k] = *v
			out["of "+k] = *v
		}
		for i, k := range keys {
			keys[i] = k
		}
		if k = v.Get(tx); k > 0 {
			k -= 1
		}
		switch j = v.Get(tx); j {
		case 1:
			j++
		}
		again = func() { again() }
		zs = make([]int, len(zs))
		return nil
	})
}

// What a body declares, and what it is given, is new or the caller's.
func own(tx *stm.Tx, v *stm.Var[int], r *result, m map[int]int) string {
	var xs []int
	var b strings.Builder
	sum := 0
	add := func(n int) { sum += n; xs = append(xs, n) }
	for i := 0; i < v.Get(tx); i++ {
		add(i)
	}
	r.count++
	m[sum]++
	fmt.Fprint(&b, xs)
	_ = stm.OrElse(tx, func(tx *stm.Tx) int { sum++; return sum }, v.Get)
	alternatives := []func(*stm.Tx) int{func(tx *stm.Tx) int { sum++; return sum }}
	_ = alternatives[0](tx)
	tx.OnCommit(func() { total++ })
	return b.String()
}

// A builder has no Vars: whoever made it may have made it in the body.
func (r *result) add(tx *stm.Tx, v *stm.Var[int]) {
	r.items = append(r.items, v.Get(tx))
	r.count++
}

func outside(xs []int) []int { total++; return append(xs, 1) }

func keyOfATypeSwitchOnTheSameValue(ctx context.Context, key any, m map[string]int) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		switch k := key.(type) {
		case string:
			delete(m, k)
		}
		return nil
	})
}

func startedAnew(ctx context.Context, v *stm.Var[int], r *result, n *atomic.Int64, xs []int, m map[int]int) {
	var key struct{ id int }
	attempts, k, last := 0, 0, result{}
	k = 1
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		attempts++
		*r = result{}
		(r.count)++
		n.Store(0)
		n.Add(1)
		xs = make([]int, cap(xs))
		xs[1:][0]++
		last.count = len(last.items) + last.items[0]
		m[key.id+k] = v.Get(tx)
		return nil
	})
	k = 2
}

// The component that is given may be the caller's own, and the receiver is a copy of a pointer.
func (c *counts) given(tx *stm.Tx, other, next *counts) {
	other.hits++
	c = map[*counts]*counts{}[c]
}

func startedAnewInAClause(ctx context.Context, v *stm.Var[int], l *list.List, x any, a, b, c, d, e int) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		l.Init()
		l.PushBack(1)
		for a = 0; a < 3; a++ {
		}
		if b = v.Get(tx); b > 0 {
		}
		b++
		switch c = 0; x.(type) {
		case int:
			c++
			d = 0
			d++
		}
		_, e = e, 0
		e++
		return nil
	})
}

func fieldOfTheSameName(ctx context.Context, v *stm.Var[result]) (count int) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		count = v.Get(tx).count
		return nil
	})
	return count
}

func countersOfRuns(ctx context.Context, stats *struct{ runs int }, tries []int, attempts *int) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		stats.runs++
		tries[0]++
		*attempts++
		return nil
	})
}

func sameKeyInEveryRun(ctx context.Context, m map[int]int, results []result) {
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		for _, r := range results {
			count := r.count
			key := -count
			m[key] = 1
		}
		type local struct{ id int }
		m[local{id: 1}.id] = 1
		return nil
	})
}
