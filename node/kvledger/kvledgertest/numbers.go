package kvledgertest

import (
	"math"
	"math/big"
	"reflect"
)

// number is a number within the arguments of a view or an action.
type number struct {
	name    string
	max     uint64
	set     func(uint64)
	restore func()
}

// numbersIn returns the numbers within an addressable value. Of a list or a map, it takes one element.
// Bytes, such as those of an address, are no numbers.
func numbersIn(name string, v reflect.Value) (all []number) {
	if n, ok := asNumber(name, v); ok {
		return []number{n}
	}
	switch v.Kind() {
	case reflect.Struct:
		for f, field := range v.Fields() {
			all = append(all, numbersIn(name+"."+f.Name, field)...)
		}
	case reflect.Pointer:
		if !v.IsNil() {
			return numbersIn(name, v.Elem())
		}
	case reflect.Slice, reflect.Array:
		if v.Len() > 0 && v.Type().Elem().Kind() != reflect.Uint8 {
			return numbersIn(name+"[0]", v.Index(0))
		}
	case reflect.Map:
		if v.Len() > 0 && v.CanSet() {
			return numbersInMap(name, v)
		}
	}
	return all
}

func asNumber(name string, v reflect.Value) (_ number, ok bool) {
	if !v.CanSet() {
		return number{}, false
	}
	before := reflect.ValueOf(v.Interface())
	n := number{name: name, max: math.MaxUint64, restore: func() { v.Set(before) }}
	switch {
	case v.CanUint():
		n.max >>= 64 - v.Type().Bits()
		n.set = v.SetUint
	case v.CanInt():
		n.max >>= 65 - v.Type().Bits()
		n.set = func(to uint64) { v.SetInt(int64(to)) }
	case v.CanFloat():
		n.set = func(to uint64) { v.SetFloat(float64(to)) }
	case v.Type() == reflect.TypeFor[big.Int]():
		n.set = func(to uint64) { v.Set(reflect.ValueOf(new(big.Int).SetUint64(to)).Elem()) }
	}
	return n, n.set != nil
}

// numbersInMap changes a copy of one entry, and then stores that, since an entry has no address.
func numbersInMap(name string, m reflect.Value) []number {
	entry := m.MapRange()
	entry.Next()
	key, value := reflect.New(m.Type().Key()).Elem(), reflect.New(m.Type().Elem()).Elem()
	key.SetIterKey(entry)
	value.SetIterValue(entry)
	change := func(edit func()) {
		m.SetMapIndex(key, reflect.Value{})
		edit()
		m.SetMapIndex(key, value)
	}
	var all []number
	for _, n := range append(numbersIn("a key of "+name, key), numbersIn(name+"[...]", value)...) {
		all = append(all, number{
			name: n.name, max: n.max,
			set:     func(to uint64) { change(func() { n.set(to) }) },
			restore: func() { change(n.restore) },
		})
	}
	return all
}

// samplesOf returns made-up values of a type, with 0 and with 1 in all numbers. The first passes a check
// of an offset, and the second a check of an amount.
func samplesOf(t reflect.Type) (all []reflect.Value) {
	for small := range uint64(2) {
		sample := fullSample(t)
		for _, n := range numbersIn("", sample) {
			n.set(small)
		}
		all = append(all, sample)
	}
	return all
}
