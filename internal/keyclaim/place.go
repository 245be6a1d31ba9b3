package keyclaim

import (
	"reflect"
	"strings"
)

// place is the keys of a store that begin with a prefix.
type place struct {
	store  any
	prefix string
}

func (p place) overlaps(q place) bool {
	return p.store == q.store && (strings.HasPrefix(p.prefix, q.prefix) || strings.HasPrefix(q.prefix, p.prefix))
}

// Locate returns the store that holds the keys of st, and the prefix that they have there. It follows the
// method Beneath, which the result of store.Under has.
func Locate(st any) (root any, prefix string) {
	for {
		wrapper, ok := st.(interface{ Beneath() (any, string) })
		if !ok {
			return st, prefix
		}
		parent, outer := wrapper.Beneath()
		st, prefix = parent, outer+prefix
	}
}

// hasIdentity reports whether == can tell st from other stores. Comparing a struct that holds a function would
// panic, and all values of a type without fields, such as a store that discards everything, may be equal.
func hasIdentity(st any) bool {
	v := reflect.ValueOf(st)
	content := reflect.Indirect(v)
	return content.IsValid() && content.Type().Size() > 0 && v.Comparable()
}
