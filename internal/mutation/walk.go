package mutation

import (
	"reflect"
	"unsafe"
)

// A unit of work is one reference followed, one map entry, or bytesPerUnit hashed.
const (
	bytesPerUnit = 512
	depthMax     = 16 // references in a row; it also ends cycles
	spareBytes   = 64 // watched behind the end of a slice
)

// walk records the regions that v leads to. It returns the units spent, at most budget.
func walk(w *Watch, v reflect.Value, budget, depth int) (spent int) {
	if budget <= 0 || depth > depthMax || !v.IsValid() {
		return 0
	}
	s := shapeOf(v.Type())
	if !s.refers {
		return 0
	}
	switch v.Kind() {
	case reflect.Interface:
		return max(1, walk(w, v.Elem(), budget, depth+1))
	case reflect.Struct:
		for i, field := range s.fields {
			spent += walk(w, v.Field(field), share(budget-spent, len(s.fields)-i), depth)
		}
		return spent
	case reflect.Array:
		return walkElements(w, v, budget, depth)
	case reflect.Slice:
		return walkSlice(w, v, budget, depth+1)
	case reflect.Map:
		return walkMap(w, v, budget, depth+1)
	}
	size := int(v.Type().Elem().Size())
	if v.IsNil() || size == 0 {
		return 0
	}
	spent = w.recordMemory(v.UnsafePointer(), size, budget)
	return spent + walk(w, v.Elem(), budget-spent, depth+1)
}

// share returns the budget of the next of n siblings, so that a large one does not hide the rest.
func share(left, n int) int { return (left + n - 1) / n }

func walkElements(w *Watch, v reflect.Value, budget, depth int) (spent int) {
	for i := 0; i < v.Len() && spent < budget; i++ {
		spent += max(1, walk(w, v.Index(i), share(budget-spent, v.Len()-i), depth))
	}
	return spent
}

func walkSlice(w *Watch, v reflect.Value, budget, depth int) (spent int) {
	element := shapeOf(v.Type().Elem())
	size := int(v.Type().Elem().Size())
	if v.Cap() == 0 || size == 0 || element.synchronized {
		return 0
	}
	spent = w.recordMemory(v.UnsafePointer(), v.Len()*size, budget)
	if room := (v.Cap() - v.Len()) * size; room > 0 {
		hashed := size
		if w.exclusive {
			hashed = max(size, min(room, spareBytes))
		}
		w.record(region{start: unsafe.Add(v.UnsafePointer(), v.Len()*size), hashed: hashed, spare: true})
	}
	if element.refers {
		spent += walkElements(w, v, budget-spent, depth)
	}
	return spent
}

// walkMap gives all entries the same budget, so that their order does not decide what is found.
func walkMap(w *Watch, v reflect.Value, budget, depth int) (spent int) {
	if v.IsNil() {
		return 0
	}
	w.record(region{start: v.UnsafePointer(), mapType: v.Type(), hashed: budget})
	if v.Len() == 0 || v.Len() > budget {
		return 1
	}
	spent = v.Len()
	each := budget/v.Len() - 1
	if each == 0 || !shapeOf(v.Type().Elem()).refers && !shapeOf(v.Type().Key()).refers {
		return spent
	}
	for it := v.MapRange(); it.Next(); {
		onValue := walk(w, it.Value(), each, depth)
		spent += onValue + walk(w, it.Key(), each-onValue, depth)
	}
	return spent
}

func (w *Watch) recordMemory(start unsafe.Pointer, size, budget int) (spent int) {
	hashed := min(size, budget*bytesPerUnit)
	w.record(region{start: start, size: size, hashed: hashed})
	return max(1, hashed/bytesPerUnit)
}

func (w *Watch) record(r region) {
	r.source = w.source
	w.regions = append(w.regions, r)
	added := &w.regions[len(w.regions)-1]
	added.hash = added.sum(w.seed)
}
