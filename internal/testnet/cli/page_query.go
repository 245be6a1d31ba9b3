package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/node/testnet/spec"
)

// columnsMax is the number of fields from which a listing shows a key or a value in one column.
const columnsMax = 32

// answerPage shows the value of a query after a block. verb begins its first line.
func (f valueFormat) answerPage(verb, query, value string, height uint64) *display.Page {
	page := new(display.Page)
	v := jsonValue{text: value}
	inTable := slices.ContainsFunc(f.app.Tables, func(table string) bool { return strings.HasPrefix(query, table) })
	if f.app.KVLedger || inTable { // any other value may be a user's text that only looks like JSON
		v = parseJSON(value)
	}
	table := f.tableOf(query)
	entries := v.member("entries")
	if isListing(v) && !(f.app.KVLedger && strings.HasPrefix(query, "@")) { // a view's answer may look like one
		page.Line("%s %s at block %d.", verb, display.Count(len(entries.members), "entry", "entries"), height)
		f.addEntries(page, entries.members, table)
		if next := v.member("next").text; next != "" {
			page.Blank() // or else an entry with the key "Next page" would look the same
			page.Whole("Next page", shellWord(next))
		}
		return page
	}
	page.Line("%s %s at block %d.", verb, display.Shorten(query, cellMax), height)
	if !f.isRecord(v, table.Value) {
		page.Field("Value", f.inline(v, table.Value))
		return page
	}
	for _, m := range v.members {
		page.Field(labelOf(m.name), f.inline(m, f.memberType(table.Value, m.name)))
	}
	return page
}

// shellWord quotes text for a shell. Within plain quotes, the escapes of a page would name another key.
func shellWord(text string) string {
	plain := folder.ShellLine(text)
	// The terminal continues a long word at its left edge, where text with spaces could pass for a field.
	mayForge := strings.Contains(text, " ") && !display.FitsWhole(plain)
	if display.Escape(text) == text && !mayForge {
		return plain
	}
	var out strings.Builder
	for _, r := range text {
		switch c := string(r); {
		case r == '\'', r == '\\':
			out.WriteString(`\` + c)
		case r != ' ' && display.Escape(c) == c:
			out.WriteString(c)
		default:
			for _, b := range []byte(c) {
				fmt.Fprintf(&out, `\x%02x`, b)
			}
		}
	}
	return "$'" + out.String() + "'"
}

// isListing reports whether a value has the form that spec.Ledger.Tables describes, and nothing else.
func isListing(v jsonValue) bool {
	hasOnly := func(v jsonValue, names ...string) bool {
		return v.opener == '{' && !slices.ContainsFunc(v.members, func(m jsonValue) bool { return !slices.Contains(names, m.name) })
	}
	entries := v.member("entries")
	return hasOnly(v, "entries", "next") && entries.opener == '[' &&
		!slices.ContainsFunc(entries.members, func(e jsonValue) bool { return !hasOnly(e, "key", "value", "query") })
}

// tableOf returns the types of a query's answer, or none.
func (f valueFormat) tableOf(query string) (none spec.TableSchema) {
	words := strings.Split(query[:strings.IndexAny(query+"/", "/:")], "@")
	for _, view := range f.schema.Views {
		if slices.Equal(words, []string{"", view.Name}) {
			return spec.TableSchema{Value: view.Answer}
		}
	}
	i := slices.IndexFunc(f.schema.TableTypes, func(t spec.TableSchema) bool { return t.Name == words[0] })
	if i < 0 || slices.Contains(words[1:], "hex") {
		return none
	}
	return f.schema.TableTypes[i]
}

func (f valueFormat) addEntries(page *display.Page, entries []jsonValue, table spec.TableSchema) {
	var keys, values []jsonValue
	for _, e := range entries {
		key := e.member("key")
		if key.opener == 0 {
			key = f.parseText(key.text, table.Key)
		}
		keys = append(keys, key)
		values = append(values, e.member("value"))
	}
	keyLabels, keyCells := f.columns("Key", keys, table.Key)
	valueLabels, valueCells := f.columns("Value", values, table.Value)
	var rows [][]string
	for i, e := range entries {
		for j, cell := range valueCells[i] {
			valueCells[i][j] = display.Shorten(cell, cellMax) // the key finds the rest
		}
		rows = append(rows, slices.Concat(keyCells[i], valueCells[i], []string{e.member("query").text}))
	}
	page.Table(slices.Concat(keyLabels, valueLabels, []string{"Query"}), rows)
}

// columns gives each field of records a column, and other values one column with a label.
func (f valueFormat) columns(label string, values []jsonValue, typeName string) (labels []string, cells [][]string) {
	names := f.fieldNames(values, typeName)
	for _, name := range names {
		labels = append(labels, labelOf(name))
	}
	for _, v := range values {
		if names == nil {
			cells = append(cells, []string{f.inline(v, typeName)})
			continue
		}
		row := make([]string, len(names))
		for _, m := range v.members {
			row[slices.Index(names, m.name)] = f.inline(m, f.memberType(typeName, m.name))
		}
		cells = append(cells, row)
	}
	if names == nil {
		labels = []string{label}
	}
	return labels, cells
}

// fieldNames returns the fields that records have, or nil if they are too many or a value is no record.
func (f valueFormat) fieldNames(values []jsonValue, typeName string) (names []string) {
	for _, v := range values {
		if !f.isRecord(v, typeName) {
			return nil
		}
		for _, m := range v.members {
			if !slices.Contains(names, m.name) {
				names = append(names, m.name)
			}
			if len(names) == columnsMax {
				return nil
			}
		}
	}
	return names
}

// addTables lists what a query can ask for, with the types that the node has described.
func (f valueFormat) addTables(page *display.Page) {
	var rows [][]string
	for _, name := range f.app.Tables {
		t := f.tableOf(name)
		rows = append(rows, []string{name, f.typeText(t.Key), f.typeText(t.Value)})
	}
	page.Table([]string{"Table", "Key", "Value"}, rows)
}

// addViews lists the views that the node has described.
func (f valueFormat) addViews(page *display.Page) {
	var rows [][]string
	for _, v := range f.schema.Views {
		rows = append(rows, []string{"@" + v.Name, f.typeText(v.Args), f.typeText(v.Answer)})
	}
	if rows != nil {
		page.Blank()
		page.Table([]string{"View", "Arguments", "Answer"}, rows)
	}
}

// typeText names a type's kind, or the fields of a struct.
func (f valueFormat) typeText(typeName string) string {
	t := f.schema.Types[typeName]
	var names []string
	for _, field := range t.Fields {
		names = append(names, field.Name)
	}
	switch {
	case names != nil:
		return "{" + strings.Join(names, ", ") + "}"
	case t.Kind == "uint", t.Kind == "int", t.Kind == "bigint":
		return "number"
	}
	return t.Kind
}
