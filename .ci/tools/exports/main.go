// Command exports fails if a public package exports a package-level name that has no reader.
// Run it in the root of the repository. It compiles nothing.
//
// The readers of a name are the pages of the manual, Examples, the code of other packages, and all
// in the folders examples and bench. Other tests are not. A name also has a reader
// if the user of a name that has one may need it; see [graph.declare].
//
// Names are matched by their text, so a namesake can hide a name that nobody reads.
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
	code = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`")
	word = regexp.MustCompile(`\w+`)
)

// readPage records the names in a page's code. A name counts for the package that the page lies in,
// and for every package that the page mentions, since prose often leaves the package out.
func (g *graph) readPage(file, text string) {
	inCode, mentioned := map[string]bool{}, map[string]bool{}
	for _, w := range word.FindAllString(strings.Join(code.FindAllString(text, -1), " "), -1) {
		inCode[w] = true
	}
	for _, w := range word.FindAllString(file+" "+text, -1) {
		mentioned[w] = true
	}
	for _, n := range g.public {
		if inCode[n.id] && mentioned[path.Base(n.dir)] {
			g.read = append(g.read, n)
		}
	}
}
