package tidy

import (
	"go/ast"
	"slices"
	"strings"
)

// denyRule complements the floors, which restrict only the direction of imports.
func denyRule() Rule {
	return Rule{
		Name:  "deny",
		Holds: "no package imports, directly or not, what a deny line of floors.txt names for it",
		File: func(p *Pass, f *File) {
			denied := p.Policy.Denied(f.Pkg.Dir)
			if len(denied) == 0 {
				return
			}
			eachImport(f, func(spec *ast.ImportSpec, imp string) {
				if way := p.Tree.wayTo(denied, imp, map[string]bool{}); way != nil {
					p.Report(f, spec.Pos(), "%s must not link %s, but imports %s: pass a value or a small interface in place of one import",
						f.Pkg.Dir, way[len(way)-1], strings.Join(way, " -> "))
				}
			})
		},
	}
}

// wayTo returns a chain of our packages that leads from an import to one of the patterns, or nil.
func (t *Tree) wayTo(patterns []string, imp string, visited map[string]bool) []string {
	dir, own := t.own(imp)
	if !own || visited[dir] || t.byDir[dir] == nil {
		return nil
	}
	visited[dir] = true
	if slices.ContainsFunc(patterns, func(pattern string) bool { return covers(pattern, dir) }) {
		return []string{dir}
	}
	for _, f := range t.byDir[dir].Production() {
		for _, spec := range f.AST.Imports {
			if rest := t.wayTo(patterns, importPath(spec), visited); rest != nil {
				return slices.Insert(rest, 0, dir)
			}
		}
	}
	return nil
}
