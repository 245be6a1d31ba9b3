package kvledger

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"

	"github.com/synodkit/synod/node/kvledger/internal/keycodec"
)

// sampledEntries is how much is decoded of a table whose types seem unchanged. A struct that was
// edited in place changes in App.Previous too, so only the stored entries show the difference.
const sampledEntries = 100

// checkUpgrade refuses the mistakes in an upgrade that show without the state.
func (r *rules) checkUpgrade() error {
	if r.level == 0 || r.previous == nil {
		return nil
	}
	if r.repeatsMigration() {
		return errors.New("App.Migrate is that of the version before, and would run again; make the version with App.Next, " +
			"and if it needs a migration, declare that as a function with a name of its own")
	}
	for _, t := range r.previous.tables {
		old := t.schema()
		if now, ok := r.listed[old.name]; ok && !keycodec.SameLayout(old.key, now.key) {
			return fmt.Errorf("table %q had keys of type %v, so keys of type %v need another name", old.name, old.key, now.key)
		}
	}
	return nil
}

// repeatsMigration reports whether Migrate was copied from the version before. Two closures of one
// function literal count as copies, unless App.Next has cleared the field between them.
func (r *rules) repeatsMigration() bool {
	if r.migrate == nil || r.previous.migrate == nil {
		return false
	}
	now, before := reflect.ValueOf(r.migrate), reflect.ValueOf(r.previous.migrate)
	return now == before || !r.madeByNext && sourceOf(now) == sourceOf(before)
}

// sourceOf identifies a function's text. Its address would not, since inlining duplicates literals.
func sourceOf(function reflect.Value) string {
	f := runtime.FuncForPC(function.Pointer())
	if strings.HasSuffix(f.Name(), "-fm") { // a method value has no line
		return f.Name()
	}
	file, line := f.FileLine(f.Entry())
	return fmt.Sprintf("%s:%d", file, line)
}

// enterVersion runs App.Migrate, and checks the tables that it leaves.
func (l *chainLedger) enterVersion(r *rules, c *Context) error {
	if err := c.call(unlimited, r.convert); err != nil {
		return fmt.Errorf("kvledger: App.Migrate to version %d: %w", r.version, withStack(err))
	}
	l.bugs.reportLeftBehind(c.draft.head, r.tablesLeftBehind(c))
	return nil
}

// convert is the part of enterVersion that uses the state.
func (r *rules) convert(c *Context) error {
	d := c.draft
	d.head.Version = r.version
	d.head.UpgradeAt = 0
	if !r.level.migratesAhead() {
		d.markAllSeen() // the version before may have had no heartbeats
	}
	d.unlisted = map[string]bool{}
	if r.migrate != nil {
		if err := r.migrate(c); err != nil {
			return err
		}
	}
	r.checkEntries(c, func(s schema) bool { return d.unlisted[s.name] || r.previous == nil || !r.previous.listed.has(s) })
	d.unlisted = nil
	return nil
}

// tablesLeftBehind returns the tables of App.Previous that have entries, but that this version cannot use.
func (r *rules) tablesLeftBehind(c *Context) (names []string) {
	if r.listed == nil || r.previous == nil { // without App.Rules a version may use a table that it does not list
		return nil
	}
	// The answer is only logged, so a failed read must not fail the block.
	_ = c.call(unlimited, func(c *Context) error {
		for _, t := range r.previous.tables {
			name := t.schema().name
			_, kept := r.listed[name]
			if !kept && len(openTable(c, name).index().Seek("")) > 0 {
				names = append(names, name)
			}
		}
		return nil
	})
	return names
}

// checkEntries decodes each table that may have changed, and the first entries of the others.
func (r *rules) checkEntries(c *Context, mayHaveChanged func(schema) bool) {
	if r.listed == nil { // then App.Tables serves only queries, and must not affect blocks
		return
	}
	for _, t := range r.tables {
		s := t.schema()
		table := openTable(c, s.name)
		whole := mayHaveChanged(s)
		decoded := 0
		table.scan(span{}, reflect.New(s.key).Interface(), func(raw string) bool {
			table.decodeValue(raw, reflect.New(s.value).Interface())
			decoded++
			return whole || decoded < sampledEntries
		})
	}
}
