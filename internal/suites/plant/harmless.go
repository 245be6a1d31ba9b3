package main

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// harmless is a mutant that is set aside, because it changes no behaviour.
type harmless struct {
	Package string `json:"package"` // its directory
	Mutant  string `json:"mutant"`  // its line in the list, after the file and the line number
	Reason  string `json:"reason"`
}

// readHarmless returns the names of the mutants that a file sets aside. It refuses an entry without a
// reason, and one whose mutant the tree no longer has.
func readHarmless(tree fs.FS, file string) (map[string]bool, error) {
	entries, err := readJSON[[]harmless](file)
	if err != nil {
		return nil, err
	}
	var directories []string
	for _, entry := range entries {
		directories = append(directories, regexp.QuoteMeta(entry.Package))
	}
	listed, err := listChecks(tree, regexp.MustCompile(""), regexp.MustCompile("^("+strings.Join(directories, "|")+")$"))
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, entry := range entries {
		name := entry.Package + " " + entry.Mutant
		if strings.TrimSpace(entry.Reason) == "" {
			return nil, fmt.Errorf("%s: %q has no reason", file, name)
		}
		if !slices.ContainsFunc(listed.checks, func(c check) bool { return c.name == name }) {
			return nil, fmt.Errorf("%s: the code has no mutant %q; correct or delete the entry", file, name)
		}
		names[name] = true
	}
	return names, nil
}
