package breakstest

import (
	"errors"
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
	Manual = "CHANGELOG.md"
)

// Names begins the What of a line about removed names, as in "names metrics".
const Names = "names "

// nameKinds lists what may follow [Names]. A line of another kind would never be tried.
func nameKinds() []string {
	return []string{
		"testnet", "names", "synod", "synod-abci", "kv", "js", // commands, flags and exports
		"testnet keys", "synod-abci keys", "kv keys", "testnet schema", "synod schema", "metrics",
	}
}

// Break is a line of the list.
type Break struct {
	What   string // a program, or a kind of names
	Words  string // a quotation from its step in Manual
	Repair string // a shell command, or for names a regular expression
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
		if kind, ok := strings.CutPrefix(b.What, Names); ok {
			if !slices.Contains(nameKinds(), kind) {
				return nil, fmt.Errorf("line %q: the kind of names is none of %q", line, nameKinds())
			}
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

// CompareNames returns an error for each name of a kind that is gone without a line, and for each line
// that matches a remaining name or no name.
func (l List) CompareNames(kind string, before, after []string) error {
	if !slices.Contains(nameKinds(), kind) {
		panic("breakstest: unknown kind of names " + kind)
	}
	var problems []error
	listed := map[string]bool{}
	for _, b := range l.Of(Names + kind) {
		pattern := regexp.MustCompile(b.Repair)
		if !slices.ContainsFunc(before, pattern.MatchString) {
			problems = append(problems, fmt.Errorf("%s: the pattern %s of %s matches no name of the release", b.What, pattern, File))
		}
		for _, name := range before {
			listed[name] = listed[name] || pattern.MatchString(name)
		}
	}
	for _, name := range before {
		switch kept := slices.Contains(after, name); {
		case !kept && !listed[name]:
			problems = append(problems, fmt.Errorf("%s%s: %q is gone, and %s does not list it", Names, kind, name, File))
		case kept && listed[name]:
			problems = append(problems, fmt.Errorf("%s%s: %q is still there, but %s lists it", Names, kind, name, File))
		}
	}
	return errors.Join(problems...)
}
