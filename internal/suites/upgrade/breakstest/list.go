package breakstest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These paths are relative to the root of the repository.
const (
	File   = "internal/suites/upgrade/breaks.txt"
	Manual = "docs/upgrading/README.md"
)

// Names is the What of a line about removed commands, flags, routes, JSON keys, metrics or JavaScript exports.
const Names = "names"

// Break is a line of the list.
type Break struct {
	What   string // a program, or Names
	Words  string // a quotation from its step in Manual
	Repair string // a shell command, or for Names a regular expression
}

// List holds the lines in their order.
type List []Break

// Load reads [File].
func Load(t *testing.T) List {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../..", File))
	require.NoError(t, err)
	list, err := parse(string(text))
	require.NoError(t, err, File)
	return list
}

func parse(text string) (list List, _ error) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.SplitN(line, " | ", 3) // the command may have pipes
		if len(fields) != 3 || strings.TrimSpace(fields[1]) == "" {
			return nil, fmt.Errorf(`line %q is not of the form "WHAT | WORDS | REPAIR"`, line)
		}
		b := Break{What: fields[0], Words: fields[1], Repair: fields[2]}
		if b.What == Names {
			if _, err := regexp.Compile(b.Repair); err != nil {
				return nil, fmt.Errorf("line %q: %w", line, err)
			}
		}
		list = append(list, b)
	}
	return list, nil
}

// Of returns the lines about one thing.
func (l List) Of(what string) List {
	return slices.DeleteFunc(slices.Clone(l), func(b Break) bool { return b.What != what })
}

// Removes reports whether a line of [Names] matches a name.
func (l List) Removes(name string) bool {
	return slices.ContainsFunc(l.Of(Names), func(b Break) bool { return regexp.MustCompile(b.Repair).MatchString(name) })
}
