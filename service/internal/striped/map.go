package striped

import (
	"cmp"
	"iter"
	"math"
	"reflect"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

const width = 64 // pages, and stripes in a page

type page[K cmp.Ordered, V any] [width]stm.Var[*persist.Sorted[K, V]]

// Map is an unordered map.
type Map[K cmp.Ordered, V any] struct {
	hash  func(K) uint64
	pages [width]stm.Var[*page[K, V]]
}

// New returns a map of some entries. Of those with one key, the last counts.
func New[K cmp.Ordered, V any](sources ...iter.Seq2[K, V]) *Map[K, V] {
	m := &Map[K, V]{hash: hashFor[K]()}
	var edits [width][]*persist.SortedEdit[K, V]
	for _, entries := range sources {
		for key, value := range entries {
			p, s := m.place(key)
			if edits[p] == nil {
				edits[p] = make([]*persist.SortedEdit[K, V], width)
			}
			if edits[p][s] == nil {
				edits[p][s] = persist.NewSorted[K, V](cmp.Compare).Edit()
			}
			edits[p][s].Set(key, value)
		}
	}
	for p := range edits {
		if edits[p] == nil {
			continue
		}
		filled := new(page[K, V])
		for s, edit := range edits[p] {
			if edit != nil {
				filled[s].Init(new(edit.Sorted()))
			}
		}
		m.pages[p].Init(filled)
	}
	return m
}

func hashFor[K cmp.Ordered]() func(K) uint64 {
	if kind := reflect.TypeFor[K]().Kind(); kind == reflect.Float32 || kind == reflect.Float64 {
		return func(key K) uint64 { return hashFloat(reflect.ValueOf(key).Float()) }
	}
	hash := persist.ReadyHash[K]()
	return func(key K) uint64 { return hash.Word(key, 0) }
}

// hashFloat agrees with cmp.Compare, for which both zeros are equal, and so are all NaNs.
func hashFloat(f float64) uint64 {
	if f == 0 || math.IsNaN(f) {
		return 0
	}
	return persist.HashUint64(math.Float64bits(f))
}

func (m *Map[K, V]) place(key K) (page, stripe uint64) {
	h := m.hash(key)
	return h % width, h / width % width
}

// Get returns a key's value, and whether it has one.
func (m *Map[K, V]) Get(tx *stm.Tx, key K) (zero V, _ bool) {
	p, s := m.place(key)
	if stripes := m.pages[p].Get(tx); stripes != nil {
		if entries := stripes[s].Get(tx); entries != nil {
			return entries.Get(key)
		}
	}
	return zero, false
}

// Set gives a key a value.
func (m *Map[K, V]) Set(tx *stm.Tx, key K, value V) {
	p, s := m.place(key)
	stripes := m.pages[p].Get(tx)
	if stripes == nil {
		stripes = new(page[K, V])
		m.pages[p].Set(tx, stripes)
	}
	entries := stripes[s].Get(tx)
	if entries == nil {
		entries = new(persist.NewSorted[K, V](cmp.Compare))
	}
	stripes[s].Set(tx, new(entries.Set(key, value)))
}

// Delete removes a key, and reports whether it was there.
func (m *Map[K, V]) Delete(tx *stm.Tx, key K) bool {
	_, found := m.Get(tx, key)
	if found {
		p, s := m.place(key)
		stripe := &m.pages[p].Get(tx)[s]
		stripe.Set(tx, new(stripe.Get(tx).Delete(key)))
	}
	return found
}
