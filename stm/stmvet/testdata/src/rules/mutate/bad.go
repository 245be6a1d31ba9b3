// Package mutate: findings, of which the first has a fix. Package alias has more findings.
package mutate

import (
	"context"
	"slices"
	"sort"

	"kit/stm"
)

func appended(tx *stm.Tx) {
	list.Set(tx, append(list.Get(tx), "a")) // want `append to slices.Clip\(list.Get\(tx\)\), which copies \[mutate\]`
}

func appendedElsewhere(tx *stm.Tx, other *stm.Var[[]string], keys []string) {
	other.Set(tx, append(list.Get(tx), "a")) // want `the append`
	for _, k := range keys {
		list.Set(tx, append(list.Get(tx), k)) // want `the append`
	}
}

func deleted(tx *stm.Tx) {
	list.Set(tx, slices.Delete(list.Get(tx), 0, 1)) // want `slices.Delete changes`
}

func direct(tx *stm.Tx) {
	sort.Strings(list.Get(tx))            // want `sort.Strings changes`
	current.Get(tx).state = "done"        // want `p = new\(\*p\)`
	delete(counts.Get(tx), "a")           // want `delete changes`
	copy(list.Get(tx)[1:], []string{"a"}) // want `copy changes`
}

func inLoop(tx *stm.Tx, keys []string) {
	m := counts.Get(tx)
	for _, k := range keys {
		m[k]++ // want `maps.Clone`
	}
	counts.Set(tx, m)
}

func withoutSet(tx *stm.Tx, id string) {
	j, _ := jobs.Get(tx, id)
	j.tags[0] = "a" // want `the write to j.tags\[0\]`
}

func shallowCopy(tx *stm.Tx) {
	j := *current.Get(tx)
	j.tags = append(j.tags[:1], j.tags[2:]...) // want `the append`
	current.Set(tx, &j)
}

func callbacks(tx *stm.Tx) {
	list.Update(tx, func(l []string) []string { return append(l, "a") }) // want `the append`
	counts.Update(tx, func(m map[string]int) map[string]int {
		clear(m) // want `clear changes`
		return m
	})
	jobs.Update(tx, "a", func(j *job, ok bool) *job {
		if !ok {
			j = &job{}
		}
		j.state = "done" // want `the write`
		return j
	})
}

func loaded(ctx context.Context) {
	l := list.Load(ctx)
	slices.Reverse(l) // want `slices.Reverse changes`
	list.Store(ctx, l)
}
