package rule

import (
	"fmt"
	"reflect"
	"slices"
)

// FaultyFacts lists what faulty authors may say in one pool. MaySay makes one.
type FaultyFacts struct {
	pool  string
	facts any // []Fact[S, V]
}

// MaySay lists facts of faulty authors in the named pool, for World.FaultyFacts. Each process may
// receive any of them, at any time and in any order. With no facts, the faulty are silent there.
// World.Machine panics if the table has no such pool, or if an author is not in World.Faulty.
func MaySay[S, V comparable](pool string, facts ...Fact[S, V]) FaultyFacts {
	return FaultyFacts{pool, slices.Clone(facts)}
}

// typedModel translates between a Pool and its modelPool, which is compiled once for all types.
type typedModel[S, V comparable] struct {
	untyped modelPool
	pool    *Pool[S, V]
	slots   *numbering[S]
	values  *numbering[V]
}

func newTypedModel[S, V comparable](p *Pool[S, V]) *typedModel[S, V] {
	m := &typedModel[S, V]{pool: p, slots: newNumbering(p.places), values: newNumbering(p.values)}
	m.untyped = modelPool{mark: &p.mark, types: m, weight: weightOne}
	if weight := p.limits.Weight; weight != nil {
		m.untyped.weight = func(author Peer, slot slotID) uint64 { return weight(author, m.slots.all[slot]) }
	}
	m.untyped.inVector(p.limits.Authors, p.limits.Below != nil)
	first := m.untyped.dense.types.(*typedModel[S, V])
	m.slots, m.values = first.slots, first.values
	return m
}

func (p *Pool[S, V]) inModel() *modelPool { return &p.model.untyped }

func weightOne(Peer, slotID) uint64 { return 1 }

func (m *typedModel[S, V]) below(slot, floor slotID) bool {
	return m.pool.limits.Below(m.slots.all[slot], m.slots.all[floor])
}

func (m *typedModel[S, V]) compare(a, b slotID) int {
	return m.pool.compare(m.slots.all[a], m.slots.all[b])
}

func (m *typedModel[S, V]) describe(s slotID, v valueID) (slot, value any) {
	return m.slots.all[s], m.values.all[v]
}

func (m *typedModel[S, V]) carrier() reflect.Type { return reflect.TypeOf(m.pool.wrap(Fact[S, V]{})) }

func (m *typedModel[S, V]) wrap(f modelFact) any {
	return m.pool.wrap(Fact[S, V]{Author: f.author, Slot: m.slots.all[f.slot], Value: m.values.all[f.value]})
}

func (m *typedModel[S, V]) unwrap(body any) (modelFact, bool) {
	f, ok := m.pool.unwrap(body)
	if !ok {
		return modelFact{}, false
	}
	return modelFact{f.Author, m.slots.id(f.Slot), m.values.id(f.Value)}, true
}

func (m *typedModel[S, V]) listed(list FaultyFacts) (out []listedFact) {
	facts, ok := list.facts.([]Fact[S, V])
	if !ok {
		panic(fmt.Sprintf("rule: FaultyFacts of pool %s are %T, want %T", list.pool, list.facts, facts))
	}
	for _, f := range facts {
		out = append(out, listedFact{modelFact{f.Author, m.slots.id(f.Slot), m.values.id(f.Value)}, m.pool.wrap(f)})
	}
	return out
}

// numbering numbers slots or values from 0, in the order in which they are met.
type numbering[T comparable] struct {
	keys    equality[T]
	all     []T
	byValue map[T]int
	byBytes map[string]int // empty if the keys are plain
}

func newNumbering[T comparable](keys equality[T]) *numbering[T] {
	return &numbering[T]{keys: keys, byValue: map[T]int{}, byBytes: map[string]int{}}
}

// scanMax is the length up to which a scan is faster than hashing.
const scanMax = 16

func (n *numbering[T]) id(x T) int {
	if len(n.all) <= scanMax {
		for id := range n.all {
			if n.all[id] == x {
				return id
			}
		}
	} else if id, ok := n.byValue[x]; ok {
		return id
	}
	if !n.keys.plain {
		key := string(n.keys.encode(x))
		if id, ok := n.byBytes[key]; ok {
			return id
		}
		n.byBytes[key] = len(n.all)
	}
	n.byValue[x], n.all = len(n.all), append(n.all, x)
	return len(n.all) - 1
}

// list returns nil if there are no ids.
func (n *numbering[T]) list(ids []int) []T {
	if len(ids) == 0 {
		return nil
	}
	xs := make([]T, len(ids))
	for i, id := range ids {
		xs[i] = n.all[id]
	}
	return xs
}
