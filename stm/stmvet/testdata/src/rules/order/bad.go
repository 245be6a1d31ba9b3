package order

import (
	"context"
	"maps"
	"slices"

	"kit/registry"
	"kit/rule"
	"kit/stm"
	"kit/sync/queue"
)

type server struct {
	waiting map[int]*stm.Var[bool]
	done    []int
	all     []*server
}

func bad(ctx context.Context, s *server, q *queue.Queue[int], scope *registry.Scope, other map[int]func(context.Context)) (ids []int) {
	for id := range s.waiting { // want `q.Send in the order of a map: range over slices.Sorted.* \[order\]`
		_ = q.Send(ctx, id)
	}
	for id := range maps.Keys(s.waiting) { // want `an append to ids in the order of a map`
		ids = append(ids, id)
	}
	for id := range s.waiting { // want `s.answer \(s.note \(an append to s.done\)\) in the order of a map`
		s.answer(id)
	}
	for _, f := range other { // want `f in the order of a map`
		f(ctx)
	}
	for _, f := range maps.All(other) { // want `scope.Go in the order of a map`
		scope.Go("task", func(ctx context.Context) error { f(ctx); return nil })
	}
	_ = stm.Do(ctx, func(tx *stm.Tx) error {
		for _, v := range s.waiting { // want `v.Set in the order of a map`
			v.Set(tx, true)
		}
		return nil
	})
	return slices.Clip(ids)
}

func (s *server) answer(id int) {
	delete(s.waiting, id)
	s.note(id)
}

func (s *server) note(id int) { s.done = append(s.done, id) }

func tell(tx *rule.Tx, peers map[int]bool) {
	for p := range peers { // want `tx.Send in the order of a map`
		tx.Send(p)
	}
}

func sortedTooEarly(groups map[int][]int, ids []int) {
	slices.Sort(ids)
	for id := range groups { // want `an append to ids`
		ids = append(ids, id)
	}
	for id := range groups { // want `an append to groups\[0\]`
		groups[0] = append(groups[0], id)
	}
	for id := range groups { // want `collect \(an append to collected\)`
		collect(id)
	}
}

var collected []int

func collect(id int) { collected = append(collected, id) }

type peers[K comparable] map[K]bool

type log[T any] struct{ all []T }

func (l *log[T]) add(x T) { l.all = append(l.all, x) }

func otherForms(p peers[int], l *log[int]) (n int, ids []int) {
	for id := range p { // want `an append to ids`
		n, ids = id, append(ids, id)
	}
	for id := range p { // want `l.add \(an append to l.all\)`
		l.add(id)
	}
	return n, ids
}
