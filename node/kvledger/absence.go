package kvledger

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
	"github.com/synodkit/synod/node/testnet/spec"
)

// checkAbsence returns an error unless the state's version has a table in which a query has found nothing.
// Another version may keep the same facts in another table, so that a paid invoice would look unpaid.
// Entries that do exist stay readable, such as those that a migration has left behind.
func (r *rules) checkAbsence(c *Context, table schema) error {
	number, _ := c.Version()
	version := r.of(number)
	switch {
	case version == nil:
		return fmt.Errorf("%w: %w: the state has version %d of %s, which may not have table %s: run a release that has version %[3]d",
			spec.ErrQuery, ErrVersion, number, r.name, table.name)
	case r.versionLacks(version, table):
		return fmt.Errorf("%w: %w: the state has version %d of %s, whose App.Tables lacks table %s",
			spec.ErrQuery, ErrVersion, number, r.name, table.name)
	}
	return nil
}

// versionLacks reports whether one of the versions of r is known not to use a table. A version without
// App.Rules may use tables that it does not list. It is known to lack only one that another version lists,
// and only if it has a list itself.
func (r *rules) versionLacks(version *rules, table schema) bool {
	switch {
	case version.lists(table):
		return false
	case version.listed != nil:
		return true
	case len(version.tables) == 0:
		return false
	}
	for other := r; other != nil; other = other.previous {
		if other.lists(table) {
			return true
		}
	}
	return false
}

// lists reports whether App.Tables has a table with that name and those keys.
func (r *rules) lists(table schema) bool {
	return slices.ContainsFunc(r.tables, func(t Queryable) bool {
		listed := t.schema()
		return listed.name == table.name && (listed.key == table.key || keycodec.SameLayout(listed.key, table.key))
	})
}
