package order

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sort"

	"kit/env"
	"kit/stm"
)

func good(ctx context.Context, s *server, groups map[int][]int, servers map[int]*server) (ids []int, out map[int][]int) {
	for _, id := range slices.Sorted(maps.Keys(s.waiting)) {
		s.answer(id)
		_ = s.waiting[id].Load(ctx)
	}
	for id := range s.waiting {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for id := range s.waiting {
		s.done = append(s.done, id)
	}
	sort.Sort(sort.IntSlice(s.done))
	sum, later := 0, map[int]func(){}
	out = map[int][]int{}
	for k, g := range groups {
		var odd []int
		for _, x := range g {
			sum += x
			odd = append(odd, x|1)
		}
		out[k] = append(out[k], odd...)
		later[k] = func() { _ = s.waiting[k].Load(ctx) }
	}
	for id, other := range servers {
		other.answer(id) // each has its own
		_ = env.WithoutCancel(ctx)
	}
	for range groups {
		_ = stm.Do(ctx, func(*stm.Tx) error { return nil })
	}
	return ids, out
}

func ordered(servers map[int]*server) (all []*server) {
	for _, s := range servers {
		all = append(all, s)
	}
	return byDone(all)
}

func byDone(all []*server) []*server {
	slices.SortFunc(all, func(a, b *server) int { return cmp.Compare(len(a.done), len(b.done)) })
	return all
}

// Tx is no transaction of stm.
type Tx struct{}

func unordered(servers map[int]*server, tx *Tx, all []int) (highest int) {
	for id := range servers {
		highest = max(highest, id)
		count(tx, id)
		all = append(all, id)
	}
	ascending(all)
	return highest
}

func count(tx *Tx, n int) {
	if n > 0 {
		count(tx, n-1)
	}
}

func ascending(ids []int) { sort.Ints(ids) }

type path []int

// The receiver is a copy, so the next turn does not see the append.
func (p path) with(id int) int {
	p = append(p, id)
	return len(p)
}

func longest(p path, servers map[int]*server) (n int) {
	for id := range servers {
		n = max(n, p.with(id))
	}
	return n
}
