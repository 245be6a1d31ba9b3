package mutation

import (
	"hash/maphash"
	"reflect"
	"slices"
	"unsafe"
)

// Budgets for one value, in units of work. Under sampling, each type begins with firstCredit and
// earns a unit per read. A value gets a deep look while its type can afford one, and otherwise a
// shallow one. So the average cost of a read is constant, and a busy type does not hide the others.
const (
	fullBudget    = 1 << 14
	deepBudget    = 1 << 11
	shallowBudget = 2
	firstCredit   = 2 * deepBudget
)

// Watch holds the hashes of what one attempt has read.
type Watch struct {
	History History // outlives Reset

	exclusive bool
	credit    map[any]*int // by reflect.Type, which importers should not reach; nil without sampling
	seed      maphash.Seed
	source    unsafe.Pointer // of the value being walked
	regions   []region
}

// New returns a Watch that looks deeply at every value. exclusive says that nothing but the body
// runs between Add and Appended.
func New(exclusive bool) *Watch { return &Watch{exclusive: exclusive, seed: maphash.MakeSeed()} }

// NewSampling returns an exclusive Watch for all attempts of one simulation.
func NewSampling() *Watch {
	w := New(true)
	w.credit = map[any]*int{}
	return w
}

// Reset forgets the values, before another attempt.
func (w *Watch) Reset() {
	clear(w.regions)
	w.regions = w.regions[:0]
}

// Add watches what v leads to. source identifies the Var that v came from.
func Add(w *Watch, source unsafe.Pointer, v reflect.Value) {
	w.source = source
	if w.credit == nil {
		walk(w, v, fullBudget, 0)
		return
	}
	credit := w.credit[v.Type()]
	if credit == nil {
		credit = new(firstCredit)
		w.credit[v.Type()] = credit
	}
	*credit = min(*credit+1, firstCredit)
	if *credit < deepBudget {
		walk(w, v, shallowBudget, 0)
		return
	}
	*credit -= walk(w, v, deepBudget, 0)
}

// Written returns the source of the first value that has changed, or nil. Spare capacity does not count.
func (w *Watch) Written() unsafe.Pointer {
	for i := range w.regions {
		if r := &w.regions[i]; !r.spare && r.sum(w.seed) != r.hash {
			return r.source
		}
	}
	return nil
}

// Appended returns the sources of the slices whose spare capacity the body has written to. outputs
// are the values that it has set or returned. An exclusive Watch does not need them.
func (w *Watch) Appended(outputs ...any) (sources []unsafe.Pointer) {
	for i := range w.regions {
		r := &w.regions[i]
		if r.spare && r.sum(w.seed) != r.hash && (w.exclusive || w.grewInto(r.start, outputs)) {
			sources = append(sources, r.source)
		}
	}
	return sources
}

// grewInto reports whether the outputs include the memory at p, which the inputs did not. That
// tells an append by the body from one by a goroutine that has published a prefix of its own slice.
func (w *Watch) grewInto(p unsafe.Pointer, outputs []any) bool {
	after := New(false)
	for _, x := range outputs {
		Add(after, nil, reflect.ValueOf(x))
	}
	contains := func(r region) bool { return r.contains(p) }
	return slices.ContainsFunc(after.regions, contains) && !slices.ContainsFunc(w.regions, contains)
}
