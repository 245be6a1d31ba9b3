package kvledger

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
)

// checkAbsence returns an error unless the state's version has a table in which a read has found nothing.
// Another version may keep the same facts in another table, so that a paid invoice would look unpaid.
// Entries that do exist stay readable, such as those that a migration has left behind.
func (r *rules) checkAbsence(c *Context, table schema) error {
	number, _ := c.Version()
	version := r.of(number)
	switch {
	case version == nil:
		return fmt.Errorf("%w: the state has version %d of %s, which may not have table %s: run a release that has version %[2]d",
			ErrVersion, number, r.name, table.name)
	case r.versionLacks(c, version, table):
		return fmt.Errorf("%w: the state has version %d of %s, whose App.Tables lacks table %s", ErrVersion, number, r.name, table.name)
	}
	return nil
}

// versionLacks reports whether the state's version is known not to use a table. A version without
// App.Rules may use tables that it does not list. It is known to lack only one that another version lists,
// and only if it has a list itself.
func (r *rules) versionLacks(c *Context, version *rules, table schema) bool {
	switch {
	case version.lists(table):
		return false
	case version.listed != nil:
		return true
	case len(version.tables) == 0:
		return false
	case version.previous.everListed(table):
		return true
	case slices.ContainsFunc(version.tables, func(t Queryable) bool { return t.schema().name == table.name }):
		return true // the name has other keys in this version
	}
	// The first version with App.Rules must list the tables that its predecessors have used without saying
	// so. Entries that exist before that upgrade show that the table is one of those.
	return r.everListed(table) && len(openTable(c, table.name).index().Seek("")) == 0
}

// everListed reports whether this version or an earlier one lists a table.
func (r *rules) everListed(table schema) bool {
	return r != nil && (r.lists(table) || r.previous.everListed(table))
}

// lists reports whether App.Tables has a table with that name and those keys.
func (r *rules) lists(table schema) bool {
	return slices.ContainsFunc(r.tables, func(t Queryable) bool {
		listed := t.schema()
		return listed.name == table.name && (listed.key == table.key || keycodec.SameLayout(listed.key, table.key))
	})
}

// foundNothing is called when the application finds no entry in a table.
func (c *Context) foundNothing(table schema) {
	if d := c.draft; d.checksAbsence && d.misleading == nil {
		d.misleading = d.newest.checkAbsence(c, table)
	}
}
