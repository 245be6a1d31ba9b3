package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrUnknown says that a catalogue has no protocol of a name.
var ErrUnknown = errors.New("unknown consensus protocol")

// Catalog is a list of protocols. Add your own with append.
type Catalog []Entry

// Names returns the names of the protocols, in order.
func (c Catalog) Names() []string {
	names := make([]string, len(c))
	for i, e := range c {
		names[i] = e.Name
	}
	return names
}

// Where returns the entries for which keep is true.
func (c Catalog) Where(keep func(Entry) bool) Catalog {
	return slices.DeleteFunc(slices.Clone(c), func(e Entry) bool { return !keep(e) })
}

// Lookup returns the entry of a name, which may be a variant. If there is none, the error wraps
// [ErrUnknown] and lists the names. It also fails if several entries have the name.
func (c Catalog) Lookup(name string) (Entry, error) {
	switch found := c.Where(func(e Entry) bool { return e.Name == name }); len(found) {
	case 0:
		for _, e := range c.Where(func(e Entry) bool { return e.Variant != nil }) {
			if variant, ok := e.Variant(name); ok {
				return variant, nil
			}
		}
		return Entry{}, fmt.Errorf("%w %q: there are %s", ErrUnknown, name, strings.Join(c.Names(), ", "))
	case 1:
		return found[0], nil
	default:
		return Entry{}, fmt.Errorf("catalog: %d protocols are named %q", len(found), name)
	}
}
