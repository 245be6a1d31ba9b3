package rule

import (
	"hash/maphash"
	"reflect"
	"slices"
)

// A running module evaluates a guard again only if something that it read has changed. Cells are
// tracked by a bit each. That is too coarse for a pool, where every vote would wake every guard, so
// a query also names a topic: the part of the pool that its answer depends on.

// topic is a hash of a part of a pool. A collision costs an evaluation.
type topic uint64

// aspect says which part of a pool a topic stands for.
type aspect uint64

const (
	whichSlots  aspect = iota // the set of slots
	wholeSlot                 // any fact in a slot
	whichValues               // the set of values in a slot
	oneValue                  // the authors of one value in a slot
	oneAuthor                 // the values of one author in a slot
)

// watcher is what a module knows of one guard or domain since it last evaluated it.
type watcher struct {
	reads uint64 // mask of cells
	stale bool
	links []subscription
	rule  *summary
}

// summary combines the watchers of one rule. A module keeps these side by side, so that a turn
// passes over the rules that it does not concern without loading them.
type summary struct {
	reads uint64 // includes those of every watcher
	stale bool   // set if any watcher is
}

func (w *watcher) invalidate() { w.stale, w.rule.stale = true, true }

// subscription is an element of the list of a topic's watchers.
type subscription struct {
	topic      topic
	watcher    *watcher
	prev, next *subscription
}

// watchers holds the first subscription of each topic.
type watchers map[topic]*subscription

// subscribe replaces the topics of w.
func (ws watchers) subscribe(w *watcher, topics []topic) {
	if slices.EqualFunc(w.links, topics, func(s subscription, t topic) bool { return s.topic == t }) {
		return
	}
	for i := range w.links {
		s := &w.links[i]
		switch {
		case s.prev != nil:
			s.prev.next = s.next
		case s.next != nil:
			ws[s.topic] = s.next
		default:
			delete(ws, s.topic)
		}
		if s.next != nil {
			s.next.prev = s.prev
		}
	}
	clear(w.links)
	w.links = slices.Grow(w.links[:0], len(topics))[:len(topics)]
	for i, t := range topics {
		s := &w.links[i]
		*s = (subscription{topic: t, watcher: w, next: ws[t]})
		if s.next != nil {
			s.next.prev = s
		}
		ws[t] = s
	}
}

func (ws watchers) wake(t topic) {
	for s := ws[t]; s != nil; s = s.next {
		s.watcher.invalidate()
	}
}

// watch begins to record what a guard or domain reads.
func (tx *Tx) watch() { tx.reads, tx.lists().topics, tx.watching = 0, tx.lists().topics[:0], true }

// evaluated makes w depend on what tx has read since watch.
func (ws watchers) evaluated(w *watcher, tx *Tx) {
	w.reads, w.stale, tx.watching = tx.reads, false, false
	if len(w.links)+len(tx.lists().topics) > 0 {
		ws.subscribe(w, tx.lists().topics)
	}
}

func (p *Pool[S, V]) topic(a aspect, slot, detail uint64) topic {
	return topic(maphash.Comparable(p.seed, [3]uint64{uint64(a), slot, detail}))
}

// read notes that the running guard depends on an aspect of a slot.
func (p *Pool[S, V]) read(tx *Tx, a aspect, slot S, detail uint64) {
	if tx.watching {
		tx.lists().topics = append(tx.lists().topics, p.topic(a, p.places.hash(p.seed, slot), detail))
		if tx.probe != nil && (a == wholeSlot || a == oneValue) {
			tx.probe.counted = true
		}
	}
}

func (p *Pool[S, V]) readValue(tx *Tx, slot S, v V) {
	if tx.watching {
		p.read(tx, oneValue, slot, p.values.hash(p.seed, v))
	}
}

// wake marks the guards that depend on the newest fact of s, which was just added or is about to be undone.
func (p *Pool[S, V]) wake(c *column[S, V], s *said[V]) {
	ws, slot := p.sp.watchers, p.places.hash(p.seed, c.slot)
	ws.wake(p.topic(wholeSlot, slot, 0))
	ws.wake(p.topic(oneValue, slot, p.values.hash(p.seed, s.v)))
	ws.wake(p.topic(oneAuthor, slot, uint64(s.by[len(s.by)-1])))
	if len(s.by) > 1 {
		return
	}
	ws.wake(p.topic(whichValues, slot, 0))
	if len(c.values) == 1 {
		ws.wake(p.topic(whichSlots, 0, 0))
	}
}

// rebind evaluates the domain of a rule. In a table with pools, a binding that was in the domain
// before keeps its watcher, so a domain that grows by one costs one evaluation of the guard.
func (m *module) rebind(a *armed) {
	ws := m.space.watchers
	m.tx.watch()
	n := a.bind(&m.tx)
	ws.evaluated(&a.domain, &m.tx)
	if len(m.space.hears) == 0 || a.carry == nil {
		a.resize(n)
		return
	}
	if n == 0 && len(a.guards) == 0 { // most domains are empty most of the time
		return
	}
	old := a.guards
	a.guards, a.spare = append(a.spare[:0], make([]*watcher, n)...), old
	a.carry(func(from, to int) { a.guards[to], old[from] = old[from], nil })
	for _, w := range old {
		if w != nil {
			ws.subscribe(w, nil)
		}
	}
	clear(old)
	for i, w := range a.guards {
		if w == nil {
			a.guards[i] = &watcher{stale: true, rule: a.all}
		}
	}
}

// matchBindings calls moved for the elements of now that are also in before. B must be comparable.
func matchBindings[B any](before, now []B, moved func(from, to int)) {
	lo, i, j := 0, len(before), len(now)
	for ; lo < min(i, j) && any(before[lo]) == any(now[lo]); lo++ {
		moved(lo, lo)
	}
	for ; lo < min(i, j) && any(before[i-1]) == any(now[j-1]); i, j = i-1, j-1 {
		moved(i-1, j-1)
	}
	if lo == min(i, j) {
		return
	}
	places := make(map[any]int, i-lo)
	for from := lo; from < i; from++ {
		places[before[from]] = from
	}
	for to := lo; to < j; to++ {
		if from, ok := places[now[to]]; ok {
			moved(from, to)
		}
	}
}

// interchangeable reports whether no guard can tell two == values of t apart.
func interchangeable(t reflect.Type) bool {
	return t.Comparable() && !holdsKind(t, reflect.Pointer, reflect.UnsafePointer, reflect.Interface, reflect.Chan,
		reflect.Float32, reflect.Float64, reflect.Complex64, reflect.Complex128)
}

// holdsKind reports whether t, or a field or array element within it, is of one of the kinds.
func holdsKind(t reflect.Type, kinds ...reflect.Kind) bool {
	switch t.Kind() {
	case reflect.Array:
		return holdsKind(t.Elem(), kinds...)
	case reflect.Struct:
		for i := range t.NumField() {
			if holdsKind(t.Field(i).Type, kinds...) {
				return true
			}
		}
	}
	return slices.Contains(kinds, t.Kind())
}
