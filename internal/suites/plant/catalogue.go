package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// check is a place that has a switch. Disabling it gives a mutant of its kind.
type check struct {
	name string // its directory, kind, function and text, so that edits elsewhere leave it unchanged
	lot  string // decides, with the seed, whether it is in a sample
	kind string
	file string
	line int
}

func (c check) String() string {
	_, rest, _ := strings.Cut(c.name, " ")
	return fmt.Sprintf("%s:%d %s", c.file, c.line, rest)
}

// catalogue holds the checks of some directories.
type catalogue struct {
	checks   []check
	switched map[string]string // the text of each file that has checks, with their switches
	names    map[string]int    // how often each name has occurred
}

// goFiles returns the Go files in the directories that match.
func goFiles(tree fs.FS, directories *regexp.Regexp) (files []string, _ error) {
	err := fs.WalkDir(tree, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || entry.Name() == ".git"):
			return fs.SkipDir
		case strings.HasSuffix(file, ".go") && directories.MatchString(path.Dir(file)):
			files = append(files, file)
		}
		return nil
	})
	return files, err
}

// listChecks reads the files that match, in the directories that match. It leaves out tests and their helpers.
func listChecks(tree fs.FS, files, directories *regexp.Regexp) (*catalogue, error) {
	candidates, err := goFiles(tree, directories)
	if err != nil {
		return nil, err
	}
	packages := map[string][]string{}
	for _, file := range candidates {
		if dir := path.Dir(file); !strings.HasSuffix(file, "_test.go") && !strings.HasSuffix(dir, "test") {
			packages[dir] = append(packages[dir], file)
		}
	}
	c := &catalogue{switched: map[string]string{}, names: map[string]int{}}
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		if !slices.ContainsFunc(packages[dir], files.MatchString) {
			continue
		}
		sources, err := parsePackage(tree, packages[dir])
		if err != nil {
			return nil, err
		}
		for _, source := range sources {
			if files.MatchString(source.file) {
				c.add(source)
			}
		}
	}
	return c, nil
}

// add lists the checks of a file, and inserts their switches.
func (c *catalogue) add(source sourceFile) {
	var sites []site
	for _, declaration := range source.syntax.Decls {
		function, isFunction := declaration.(*ast.FuncDecl)
		if !isFunction {
			continue
		}
		for _, s := range sitesOf(function, source.info) {
			s.before = fmt.Sprintf(s.before, strings.Join(c.addSite(source, function, s), ", "))
			sites = append(sites, s)
		}
	}
	if len(sites) > 0 {
		c.switched[source.file] = source.withSwitches(sites)
	}
}

// addSite lists the checks of a site, and returns their quoted names.
func (c *catalogue) addSite(source sourceFile, function *ast.FuncDecl, s site) []string {
	add := func(text string) string {
		dir := path.Dir(source.file)
		name := c.unique(fmt.Sprintf("%s %s in %s: %s", dir, s.kind, qualifiedName(function), text))
		lot := name
		if slices.Contains(kindGroups()["off"], s.kind) {
			// The documented sample of these kinds is drawn without the kind and the receiver.
			lot = c.unique(fmt.Sprintf("%s %s: %s", dir, function.Name.Name, text))
		}
		c.checks = append(c.checks, check{name, lot, s.kind, source.file, source.positions.Position(s.node.Pos()).Line})
		return strconv.Quote(name)
	}
	if s.bounds == nil {
		return []string{add(source.textOf(s.node))}
	}
	names := slices.Repeat([]string{`""`}, len(s.bounds))
	for i, bound := range s.bounds {
		if bound != nil {
			names[i] = add(source.textOf(s.node) + " without " + source.textOf(bound))
		}
	}
	return names
}

// qualifiedName returns the name of a function, after the type of its receiver if it has one.
func qualifiedName(function *ast.FuncDecl) string {
	if function.Recv == nil {
		return function.Name.Name
	}
	receiver, _, _ := strings.Cut(types.ExprString(function.Recv.List[0].Type), "[")
	return strings.TrimPrefix(receiver, "*") + "." + function.Name.Name
}

func (c *catalogue) unique(name string) string {
	c.names[name]++
	if n := c.names[name]; n > 1 {
		return fmt.Sprintf("%s #%d", name, n)
	}
	return name
}
