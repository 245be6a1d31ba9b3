package tidy

import (
	"go/ast"
	"iter"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const testName = `(?:Test|Benchmark|Example|Fuzz)[A-Z]\w*`

func evidenceRule() Rule {
	return Rule{
		Name:  "evidence",
		Holds: "every test that a page names as package.TestName, or a Go comment as TestName, exists",
		Tree: func(p *Pass) {
			p.testsInPages()
			p.testsInComments()
		},
	}
}

func (p *Pass) testsInPages() {
	evidence := regexp.MustCompile(`\b([a-z0-9/]+)\.(` + testName + `)`) // a package's directory and a test of it
	for _, name := range slices.Sorted(maps.Keys(p.Tree.Prose)) {
		line := 0
		for text := range strings.Lines(p.Tree.Prose[name]) {
			line++
			for _, m := range evidence.FindAllStringSubmatch(text, -1) {
				if pkg := p.Tree.byDir[m[1]]; pkg == nil || !pkg.hasTest(m[2]) {
					p.ReportLine(name, line, "%s does not exist: name the test that shows it now", m[0])
				}
			}
		}
	}
}

// hasTest reports whether one of the package's tests has a name.
func (p *Package) hasTest(name string) bool {
	return slices.ContainsFunc(p.Files, func(f *File) bool { return f.Test && f.AST.Scope.Lookup(name) != nil })
}

// testsInComments accepts a test of any package, since comments name tests without their package.
// The tests of other projects need an exception in floors.txt.
func (p *Pass) testsInComments() {
	mention := regexp.MustCompile(`\b` + testName)
	known := p.Tree.identifiers()
	for dir, module := range p.Tree.modules(".") {
		for f := range module.files() {
			for _, group := range f.AST.Comments {
				for _, comment := range group.List {
					for _, name := range mention.FindAllString(comment.Text, -1) {
						if known[name] || p.Policy.Allows(p.rule.Name, path.Join(dir, f.Pkg.Dir), name) {
							continue
						}
						line := module.Fset.Position(comment.Pos()).Line
						p.ReportLine(path.Join(dir, f.Path), line, "%s does not exist: name the test that shows it now", name)
					}
				}
			}
		}
	}
}

// identifiers returns the names that the code of all modules uses. It has more than the tests,
// because a field such as TestStake looks like one in a comment.
func (t *Tree) identifiers() map[string]bool {
	names := map[string]bool{}
	for _, module := range t.modules(".") {
		for f := range module.files() {
			for n := range ast.Preorder(f.AST) {
				if id, ok := n.(*ast.Ident); ok {
					names[id.Name] = true
				}
			}
		}
	}
	return names
}

// modules returns this module, which lies in dir, and those below it, by their directories.
func (t *Tree) modules(dir string) map[string]*Tree {
	all := map[string]*Tree{dir: t}
	for below, nested := range t.Nested {
		maps.Copy(all, nested.modules(path.Join(dir, below)))
	}
	return all
}

// files yields the module's Go files, without those of nested modules.
func (t *Tree) files() iter.Seq[*File] {
	return func(yield func(*File) bool) {
		for _, pkg := range t.Packages {
			for _, f := range pkg.Files {
				if !yield(f) {
					return
				}
			}
		}
	}
}
