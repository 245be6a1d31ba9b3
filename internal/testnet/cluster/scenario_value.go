package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/synodkit/synod/internal/testnet/api"
)

// Value is a field of a scenario file, with its position.
type Value struct {
	Field string
	file  string
	line  int
	node  *yaml.Node
}

// Errorf returns an error that names the file, the line and the field.
func (v Value) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s: line %d: %s: %s", v.file, v.line, v.Field, fmt.Sprintf(format, args...))
}

// Text returns a single value as it was written, and "" for a list or a mapping.
func (v Value) Text() string { return v.node.Value }

func (v Value) child(field string, line int, n *yaml.Node) Value {
	return Value{Field: field, file: v.file, line: line, node: cmp.Or(n.Alias, n)}
}

// entries returns the fields of a mapping, each of which must be known and appear once.
func (v Value) entries(known ...string) (out []Value, _ error) {
	if v.node.Kind != yaml.MappingNode {
		return nil, v.Errorf("found %.40q, want \"field: value\" with one of %s", v.Text(), strings.Join(known, ", "))
	}
	for pair := range slices.Chunk(v.node.Content, 2) {
		e := v.child(strings.ReplaceAll(api.Printable(pair[0].Value), "_", "-"), pair[0].Line, pair[1])
		if !slices.Contains(known, e.Field) {
			return nil, e.Errorf("unknown field: want one of %s", strings.Join(known, ", "))
		}
		if slices.ContainsFunc(out, func(before Value) bool { return before.Field == e.Field }) {
			return nil, e.Errorf("given twice")
		}
		out = append(out, e)
	}
	return out, nil
}

// items returns the items of a list, or else the value itself.
func (v Value) items() (out []Value) {
	if v.node.Kind != yaml.SequenceNode || len(v.node.Content) == 0 {
		return []Value{v}
	}
	for _, n := range v.node.Content {
		out = append(out, v.child(v.Field, n.Line, n))
	}
	return out
}

func (v Value) number(least, most int) (int, error) {
	n, err := strconv.Atoi(v.Text())
	if err != nil || n < least || n > most {
		return 0, v.Errorf("%.40q: want a whole number of %d to %d", v.Text(), least, most)
	}
	return n, nil
}

func (v Value) duration() (time.Duration, error) {
	d, err := time.ParseDuration(v.Text())
	if err != nil || d <= 0 {
		return 0, v.Errorf("%.40q: want a duration with a unit, such as 500ms or 10s", v.Text())
	}
	return d, nil
}

func (v Value) durationIn(least, most time.Duration) (time.Duration, error) {
	d, err := time.ParseDuration(v.Text())
	if err != nil || d < least || d > most {
		return 0, v.Errorf("%.40q: want a duration with a unit, from %v to %v", v.Text(), least, most)
	}
	return d, nil
}

// nodesAnd reads a mapping of nodes and one other field.
func (v Value) nodesAnd(field string) (nodes, other Value, _ error) {
	entries, err := v.entries("nodes", "node", field)
	at := slices.IndexFunc(entries, func(e Value) bool { return e.Field == field })
	if len(entries) != 2 || at < 0 {
		return v, v, cmp.Or(err, v.Errorf("want nodes and %s", field))
	}
	return entries[1-at], entries[at], nil
}

// flag accepts a field that is true or has no value.
func (v Value) flag() error {
	on := true
	if v.node.Decode(&on) != nil || !on {
		return v.Errorf("%.40q: want true", v.Text())
	}
	return nil
}

// nodes reads one node or a list, by name or number, of a network of n.
func (v Value) nodes(n int) (out []int, _ error) {
	for _, item := range v.items() {
		i, err := strconv.Atoi(strings.TrimPrefix(item.Text(), "node"))
		switch {
		case err != nil || i < 0 || i >= n:
			return nil, item.Errorf("%.40q: want node0 to node%d", item.Text(), n-1)
		case slices.Contains(out, i):
			return nil, item.Errorf("node%d is listed twice", i)
		}
		out = append(out, i)
	}
	return out, nil
}

// summary returns a checked value on one line.
func (v Value) summary() string {
	var parts []string
	for _, n := range v.node.Content {
		parts = append(parts, v.child("", 0, n).summary())
	}
	if v.node.Kind == yaml.SequenceNode {
		return "[" + strings.Join(parts, " ") + "]"
	}
	return api.Printable(v.Text() + strings.Join(parts, " "))
}
