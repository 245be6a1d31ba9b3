package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// source is a package with its test files. Only its own names are resolved, which needs no compiler.
type source struct {
	fset  *token.FileSet
	pkg   *types.Package
	tests []*ast.File
	uses  map[*ast.Ident]types.Object
}

type declarations map[ast.Decl]bool

// emptyImporter gives each import its conventional name and no content.
type emptyImporter struct{}

var notInName = regexp.MustCompile(`/v\d+$|\bgo-`)

func (emptyImporter) Import(name string) (*types.Package, error) {
	p := types.NewPackage(name, path.Base(notInName.ReplaceAllString(name, "")))
	p.MarkComplete()
	return p, nil
}

// loadSources returns a directory's package and its external test package.
func loadSources(dir, importPath string) []*source {
	p, err := build.ImportDir(dir, 0)
	if _, empty := errors.AsType[*build.NoGoError](err); empty || p.IsCommand() {
		return nil
	}
	check(err)
	return []*source{load(dir, importPath, p.GoFiles, p.TestGoFiles), load(dir, importPath+"_test", nil, p.XTestGoFiles)}
}

func load(dir, importPath string, code, tests []string) *source {
	s := &source{fset: token.NewFileSet(), uses: map[*ast.Ident]types.Object{}}
	var files []*ast.File
	for _, name := range slices.Concat(code, tests) {
		file, err := parser.ParseFile(s.fset, filepath.Join(dir, name), nil, parser.ParseComments)
		check(err)
		files = append(files, file)
	}
	s.tests = files[len(code):]
	config := types.Config{Importer: emptyImporter{}, Error: func(error) {}}
	s.pkg, _ = config.Check(importPath, s.fset, files, &types.Info{Uses: s.uses}) // every imported name is an error
	s.resolveQualifiers()
	return s
}

// resolveQualifiers finds the packages that are named only in the type arguments of an imported type.
// The checker passes over those, since it does not know that type.
func (s *source) resolveQualifiers() {
	for _, file := range s.tests {
		for node := range ast.Preorder(file) {
			selector, ok := node.(*ast.SelectorExpr)
			if !ok {
				continue
			}
			if id, ok := selector.X.(*ast.Ident); ok && s.uses[id] == nil {
				_, s.uses[id] = s.pkg.Scope().Innermost(id.Pos()).LookupParent(id.Name, id.Pos())
			}
		}
	}
}

func (s *source) examples() []*doc.Example { return doc.Examples(s.tests...) }

// usedBy returns the objects of this package that a declaration names.
func (s *source) usedBy(d ast.Decl) (used []types.Object) {
	for node := range ast.Preorder(d) {
		if id, ok := node.(*ast.Ident); ok && s.uses[id] != nil && s.uses[id].Pkg() == s.pkg {
			used = append(used, s.uses[id])
		}
	}
	return used
}

// testDeclaration returns nil for an object that no test file declares.
func (s *source) testDeclaration(o types.Object) ast.Decl {
	for _, file := range s.tests {
		for _, d := range file.Decls {
			if d.Pos() <= o.Pos() && o.Pos() < d.End() {
				return d
			}
		}
	}
	return nil
}

// collect adds a function and all the test code that it needs to kept. It returns a private name of
// the package that they use, if there is one.
func (s *source) collect(function string, kept declarations) (private string) {
	seen := map[types.Object]bool{}
	for queue := []types.Object{s.pkg.Scope().Lookup(function)}; len(queue) > 0; queue = queue[1:] {
		o := queue[0]
		if _, imported := o.(*types.PkgName); imported || seen[o] {
			continue
		}
		seen[o] = true
		d := s.testDeclaration(o)
		if d == nil {
			if !o.Exported() {
				private = cmp.Or(private, o.Name())
			}
			continue
		}
		if !kept[d] {
			kept[d], queue = true, append(queue, s.usedBy(d)...)
		}
		if named, ok := o.Type().(*types.Named); ok && named.Obj() == o {
			for method := range named.Methods() {
				if method.Exported() { // it may be called through an interface
					queue = append(queue, method)
				}
			}
		}
	}
	return private
}

// print returns a file's kept declarations with their imports and original positions, or "".
func (s *source) print(file *ast.File, kept declarations) string {
	text, err := os.ReadFile(s.fset.Position(file.Pos()).Filename)
	check(err)
	var body strings.Builder
	imports := map[string]bool{}
	for _, d := range file.Decls {
		if !kept[d] {
			continue
		}
		from, to := s.fset.Position(d.Pos()), s.fset.Position(d.End())
		fmt.Fprintf(&body, "//line %s:%d\n%s\n", filepath.Base(from.Filename), from.Line, text[from.Offset:to.Offset])
		for _, o := range s.usedBy(d) {
			if name, ok := o.(*types.PkgName); ok {
				imports[fmt.Sprintf("import %s %q\n", name.Name(), name.Imported().Path())] = true
			} else if o.Parent() == s.pkg.Scope() && s.testDeclaration(o) == nil {
				imports[fmt.Sprintf("import . %q\n", s.pkg.Path())] = true
			}
		}
	}
	if body.Len() == 0 {
		return ""
	}
	return "package " + s.pkg.Name() + "\n" + strings.Join(slices.Sorted(maps.Keys(imports)), "") + body.String()
}
