package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const togglePath = "github.com/synodkit/synod/internal/suites/plant/toggle"

// guarded matches the directories whose checks are listed.
var guarded = regexp.MustCompile(`^(state|store|mempool|chainsel|consensus/(host|internal/transport)|node/(internal|hosted|light|kvledger)|service|interop/abci/internal)(/|$)|^(node|interop/abci)$`)

// check is a refusal, a verification, a bound, a sync or a release.
type check struct {
	name string // its directory, function and text, so that most edits leave it unchanged
	kind string
	file string
	line int
}

func (c check) String() string {
	_, rest, _ := strings.Cut(c.name, " ")
	return fmt.Sprintf("%s:%d %s in %s", c.file, c.line, c.kind, rest)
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

// listChecks reads the guarded directories under root that also match only. It leaves out tests and their helpers.
func listChecks(root string, only *regexp.Regexp) (*catalogue, error) {
	tree := os.DirFS(root)
	files, err := goFiles(tree, guarded)
	if err != nil {
		return nil, err
	}
	c := &catalogue{switched: map[string]string{}, names: map[string]int{}}
	for _, file := range files {
		if !only.MatchString(path.Dir(file)) || strings.HasSuffix(file, "_test.go") || strings.HasSuffix(path.Dir(file), "test") {
			continue
		}
		source, err := fs.ReadFile(tree, file)
		if err != nil {
			return nil, err
		}
		if err := c.add(file, string(source)); err != nil {
			return nil, err
		}
	}
	return c, nil
}

type insertion struct {
	offset int
	text   string
}

// add lists the checks of a file, and inserts their switches without moving any line.
func (c *catalogue) add(file, source string) error {
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	var insertions []insertion
	for _, declaration := range syntax.Decls {
		function, isFunction := declaration.(*ast.FuncDecl)
		if !isFunction {
			continue
		}
		for _, s := range sitesOf(function) {
			start, end := positions.Position(s.node.Pos()), positions.Position(s.node.End())
			text := strings.Join(strings.Fields(source[start.Offset:end.Offset]), " ")
			name := c.unique(fmt.Sprintf("%s %s: %s", path.Dir(file), function.Name.Name, text))
			c.checks = append(c.checks, check{name, s.kind, file, start.Line})
			insertions = append(insertions, insertion{start.Offset, fmt.Sprintf(s.before, strconv.Quote(name))}, insertion{end.Offset, s.after})
		}
	}
	if len(insertions) > 0 {
		imports := insertion{positions.Position(syntax.Name.End()).Offset, "; import " + strconv.Quote(togglePath)}
		c.switched[file] = insert(source, append(insertions, imports))
	}
	return nil
}

func (c *catalogue) unique(name string) string {
	c.names[name]++
	if n := c.names[name]; n > 1 {
		return fmt.Sprintf("%s #%d", name, n)
	}
	return name
}

func insert(source string, insertions []insertion) string {
	slices.SortStableFunc(insertions, func(a, b insertion) int { return cmp.Compare(a.offset, b.offset) })
	var text strings.Builder
	copied := 0
	for _, i := range insertions {
		text.WriteString(source[copied:i.offset] + i.text)
		copied = i.offset
	}
	return text.String() + source[copied:]
}
