// Command exports fails if a public package exports a package-level name that has no reader.
// Run it in the root of the repository. It compiles nothing.
//
// The readers of a name are the pages of the manual, Examples, the code of other packages, and all
// in the folders examples and bench. Other tests are not. A name also has a reader
// if the user of a name that has one may need it; see [graph.declare].
//
// Names are matched by their text. So on a package's own page, a method or field that stands without
// its type can still hide a name that nobody reads.
package main

import (
	"fmt"
	"io/fs"
	"log"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/synodkit/synod/"

var (
	notPublic = regexp.MustCompile(`(^|/)(internal|testdata)/|^(bench|cmd|examples|interop)/`)
	notManual = regexp.MustCompile(`(CHANGELOG|CONTRIBUTING|DESIGN|PROTOCOL)\.md$|^(docs/adr/|docs/upgrading/(from|before)-|bench/)|(^|/)(internal|testdata)/`)
)

const advice = `No page of the manual, Example or other package uses these names. For each, do one of these:
  - If users need it, or the manual of the newest release shows it, use it in an Example that
    checks its output, or name it in a page as ` + "`package.Name`" + `.
  - Otherwise unexport it, or delete it if its package does not use it. A type's name may be part
    of a format, so then run go test ./internal/suites/upgrade/golden.`

func main() {
	log.SetFlags(0)
	names, err := unread(os.DirFS("."))
	if err != nil {
		log.Fatal(err)
	}
	if len(names) > 0 {
		log.Fatalf("%s\n\n%s", strings.Join(names, "\n"), advice)
	}
}

// A name is a package-level name, with the folder of its package.
type name struct{ dir, id string }

// graph holds the public names, and says which names the user of a name needs.
type graph struct {
	public []name
	needs  map[name][]name
	read   []name // the names that a reader uses itself
}

// unread returns the public names of a tree that have no reader, in order.
func unread(tree fs.FS) ([]string, error) {
	g := &graph{needs: map[name][]name{}}
	pages := map[string]string{}
	err := fs.WalkDir(tree, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && file != "." && (entry.Name()[0] == '.' || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		isPage := path.Ext(file) == ".md" && !notManual.MatchString(file)
		if !isPage && path.Ext(file) != ".go" {
			return nil
		}
		text, err := fs.ReadFile(tree, file)
		if err != nil {
			return err
		}
		if isPage {
			pages[file] = string(text)
			return nil
		}
		return g.readSource(file, text)
	})
	if err != nil {
		return nil, err
	}
	for file, text := range pages {
		g.readPage(file, text)
	}

	reached := map[name]bool{}
	for queue := g.read; len(queue) > 0; queue = queue[1:] {
		if n := queue[0]; !reached[n] {
			reached[n] = true
			queue = append(queue, g.needs[n]...)
		}
	}
	var names []string
	for _, n := range g.public {
		if !reached[n] {
			names = append(names, fmt.Sprintf("%s.%s", n.dir, n.id))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

var (
	code      = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`")
	qualified = regexp.MustCompile(`\b([a-z]\w*)\.([A-Z]\w*)`)
	word      = regexp.MustCompile(`\.?\w+`) // with its dot, a selector equals no name
)

// readPage records the names in a page's code. So that a namesake does not count, a name without its
// package counts only in that package's folder, or on a line whose code names the package.
func (g *graph) readPage(file, text string) {
	shown := map[name]bool{} // by the last element of the package's path
	for _, m := range qualified.FindAllStringSubmatch(codeIn(text), -1) {
		shown[name{m[1], m[2]}] = true
	}
	for line := range strings.Lines(text) {
		words := word.FindAllString(codeIn(line), -1)
		for _, pkg := range words {
			for _, id := range words {
				shown[name{pkg, id}] = true
			}
		}
	}
	words := word.FindAllString(codeIn(text), -1)
	for _, n := range g.public {
		if shown[name{path.Base(n.dir), n.id}] || n.dir == path.Dir(file) && slices.Contains(words, n.id) {
			g.read = append(g.read, n)
		}
	}
}

func codeIn(text string) string { return strings.Join(code.FindAllString(text, -1), " ") }
