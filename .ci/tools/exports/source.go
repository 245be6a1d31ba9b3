package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"strings"
)

// contract matches the names that a package's user meets without any signature mentioning them:
// errors, limits and the messages of a session protocol.
var contract = regexp.MustCompile(`^(Err|Msg)[A-Z]|(Max|Min)$`)

// readSource records what a Go file declares and uses.
func (g *graph) readSource(file string, text []byte) error {
	// Readers copy the examples with their tests, and the benchmarks are programs in the form of tests.
	program := strings.HasPrefix(file, "examples/") || strings.HasPrefix(file, "bench/")
	if strings.Contains(file, "testdata/") && !program {
		return nil
	}
	syntax, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	dir, imports := path.Dir(file), map[string]string{}
	for _, spec := range syntax.Imports {
		imported := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module)
		if spec.Name != nil {
			imports[spec.Name.Name] = imported
		} else {
			imports[path.Base(imported)] = imported
		}
	}
	test := strings.HasSuffix(file, "_test.go")
	if strings.HasSuffix(syntax.Name.Name, "_test") {
		dir += "_test"
	}
	for _, decl := range syntax.Decls {
		own, imported := uses(dir, decl, imports)
		if !test || program {
			g.read = append(g.read, imported...)
		}
		if test {
			g.declareInTest(dir, decl, append(own, imported...))
		} else if syntax.Name.Name != "main" && !notPublic.MatchString(file) {
			g.declare(dir, decl)
		}
	}
	return nil
}

// uses returns the names in a declaration: those that may be of its own package, and imported ones.
func uses(dir string, decl ast.Decl, imports map[string]string) (own, imported []name) {
	selected := map[*ast.Ident]bool{}
	for node := range ast.Preorder(decl) {
		switch n := node.(type) {
		case *ast.SelectorExpr:
			selected[n.Sel] = true
			if pkg, ok := n.X.(*ast.Ident); ok && imports[pkg.Name] != "" {
				imported = append(imported, name{imports[pkg.Name], n.Sel.Name})
			}
		case *ast.Ident:
			if !selected[n] {
				own = append(own, name{dir, n.Name})
			}
		}
	}
	return own, imported
}

// declareInTest records an Example as a reader, with the functions and types of tests that it uses.
func (g *graph) declareInTest(dir string, decl ast.Decl, used []name) {
	link := func(id string) { g.needs[name{dir, id}] = append(g.needs[name{dir, id}], used...) }
	switch d := decl.(type) {
	case *ast.FuncDecl:
		if d.Recv != nil {
			link(mentions(d.Recv.List[0].Type)[0])
		} else if strings.HasPrefix(d.Name.Name, "Example") {
			g.read = append(g.read, used...)
		} else {
			link(d.Name.Name)
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			if s, ok := spec.(*ast.TypeSpec); ok {
				link(s.Name.Name)
			} else if s, ok := spec.(*ast.ValueSpec); ok {
				link(s.Names[0].Name)
			}
		}
	}
}

// declare records a declaration of a public package. The user of a name needs the types in its
// signature, exported fields and exported methods. The user of a type needs its constructors and
// constants, and the constants of one list go together. The user of an interface needs the types
// that have its unexported method. Anybody may meet a type of error.
func (g *graph) declare(dir string, decl ast.Decl) {
	link := func(from string, to ...string) {
		for _, id := range to {
			g.needs[name{dir, from}] = append(g.needs[name{dir, from}], name{dir, id})
		}
	}
	export := func(id *ast.Ident) {
		if id.IsExported() && contract.MatchString(id.Name) {
			g.read = append(g.read, name{dir, id.Name})
		}
		if id.IsExported() {
			g.public = append(g.public, name{dir, id.Name})
		}
	}
	switch d := decl.(type) {
	case *ast.FuncDecl:
		id := d.Name.Name
		if d.Recv == nil {
			export(d.Name)
			link(id, mentions(d.Type)...)
			if strings.HasPrefix(id, "New") && d.Type.Results != nil {
				for _, made := range mentions(d.Type.Results.List[0].Type) {
					link(made, id)
				}
			}
			return
		}
		receiver := mentions(d.Recv.List[0].Type)[0]
		if id == "Error" {
			g.read = append(g.read, name{dir, receiver})
		} else if d.Name.IsExported() {
			link(receiver, mentions(d.Type)...)
		} else {
			link(id+"()", receiver)
		}
	case *ast.GenDecl:
		var constants []string
		for _, spec := range d.Specs {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				export(s.Name)
				link(s.Name.Name, mentions(s)...)
			case *ast.ValueSpec:
				for _, id := range s.Names {
					export(id)
					if d.Tok == token.CONST && id.IsExported() {
						constants = append(constants, id.Name)
					}
				}
				if s.Type != nil && s.Names[0].IsExported() {
					constants = append(constants, mentions(s.Type)...)
				}
			}
		}
		for _, id := range constants {
			if token.IsExported(id) { // not a predeclared type, which any signature may mention
				link(id, constants...)
			}
		}
	}
}

// mentions returns the names of its own package that a type shows to a user. An unexported method
// of an interface is among them, with parentheses.
func mentions(root ast.Node) (ids []string) {
	var visit func(ast.Node) bool
	visit = func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.Ident:
			ids = append(ids, n.Name)
		case *ast.SelectorExpr:
			return false
		case *ast.Field: // its names are not those of the package
			ast.Inspect(n.Type, visit)
			return false
		case *ast.StructType:
			for _, field := range n.Fields.List {
				if field.Names == nil || field.Names[0].IsExported() {
					visit(field)
				}
			}
			return false
		case *ast.InterfaceType:
			for _, method := range n.Methods.List {
				if method.Names != nil && !method.Names[0].IsExported() {
					ids = append(ids, method.Names[0].Name+"()")
				}
			}
		}
		return true
	}
	ast.Inspect(root, visit)
	return ids
}
