package tidy

import (
	"fmt"
	"go/ast"
	"go/types"
	"path"
	"slices"
	"strings"
)

// methodsRule also reads the nested modules. A larger type is listed at its exact size, as in
// "allow methods sim engine=154", so its line stops matching when the type grows or shrinks.
func methodsRule() Rule {
	return Rule{
		Name:  "methods",
		Holds: "a type has at most 60 methods, or as many as floors.txt lists",
		Tree:  func(p *Pass) { p.checkMethods(".", p.Tree) },
	}
}

// checkMethods reports the large types of the module in the directory root, and of those below it.
func (p *Pass) checkMethods(root string, module *Tree) {
	for _, pkg := range module.Packages {
		for name, methods := range methodsByType(pkg) {
			entry := fmt.Sprintf("%s=%d", name, len(methods))
			if len(methods) <= methodsMax || p.Policy.Allows(p.rule.Name, path.Join(root, pkg.Dir), entry) {
				continue
			}
			at := module.Fset.Position(methods[0].Pos())
			p.ReportLine(path.Join(root, at.Filename), at.Line,
				"%s has %d methods, at most %d: divide it into components; if it is listed in floors.txt and has shrunk, lower its entry",
				name, len(methods), methodsMax)
		}
	}
	for dir, nested := range module.Nested {
		p.checkMethods(path.Join(root, dir), nested)
	}
}

// methodsByType returns the hand-written methods of each type, without promoted ones and those of tests.
// A method that several build constraints declare counts once.
func methodsByType(pkg *Package) map[string][]*ast.FuncDecl {
	methods := map[string][]*ast.FuncDecl{}
	for _, f := range pkg.Production() {
		for _, decl := range f.AST.Decls {
			d, ok := decl.(*ast.FuncDecl)
			if !ok || d.Recv == nil || f.Generated {
				continue
			}
			receiver := strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*")
			name, _, _ := strings.Cut(receiver, "[")
			if !slices.ContainsFunc(methods[name], func(m *ast.FuncDecl) bool { return m.Name.Name == d.Name.Name }) {
				methods[name] = append(methods[name], d)
			}
		}
	}
	return methods
}
