package main

import (
	"go/ast"
	"go/format"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/analysis"
)

func (c *vet) text(e ast.Node) string {
	if id, ok := e.(*ast.Ident); ok {
		return id.Name
	}
	var b strings.Builder
	_ = format.Node(&b, c.pass.Fset, e) // cannot fail for an expression or a statement
	return b.String()
}

func insert(at token.Pos, text string) analysis.TextEdit {
	return analysis.TextEdit{Pos: at, End: at, NewText: []byte(text)}
}

// copyAdvice says how to avoid a write to l.
func copyAdvice(l location) string {
	for _, s := range slices.Backward(l.steps) {
		switch underlying(s.typ).(type) {
		case *types.Slice:
			return "change a copy from slices.Clone, and Set that"
		case *types.Map:
			return "change a copy from maps.Clone, and Set that"
		}
		if s.part == pointee {
			return "change a copy, as in p = new(*p), and Set that"
		}
	}
	return "change a copy, and Set that"
}

// unusedName returns name, with a number if that means something else at pos.
func (c *vet) unusedName(name string, pos token.Pos) string {
	scope := c.pass.Pkg.Scope().Innermost(pos)
	candidate := name
	for n := 2; ; n++ {
		if _, obj := scope.LookupParent(candidate, token.NoPos); obj == nil {
			return candidate
		}
		candidate = name + strconv.Itoa(n)
	}
}

// imported returns the name of a standard package at pos, and the edit that imports it if need be.
func (c *vet) imported(pkg string, pos token.Pos) (name string, edits []analysis.TextEdit) {
	_, obj := c.pass.Pkg.Scope().Innermost(pos).LookupParent(pkg, pos)
	if p, ok := obj.(*types.PkgName); ok && p.Imported().Path() == pkg {
		return pkg, nil
	}
	name = c.unusedName(pkg, pos)
	spec := strconv.Quote(pkg)
	if name != pkg {
		spec = name + " " + spec
	}
	i := slices.IndexFunc(c.pass.Files, func(f *ast.File) bool { return f.FileStart <= pos && pos < f.FileEnd })
	file := c.pass.Files[i]
	if d, ok := file.Decls[0].(*ast.GenDecl); ok && d.Tok == token.IMPORT && d.Lparen.IsValid() {
		return name, []analysis.TextEdit{insert(d.Lparen+1, "\n"+spec+";")}
	}
	return name, []analysis.TextEdit{insert(file.Name.End(), "\n\nimport "+spec)}
}

// clipFix returns the fix for the append in v.Set(tx, append(v.Get(tx), x)), and nil for any other call.
// Elsewhere a copy could hide the write from an alias. In a loop it would take quadratic time.
func (c *vet) clipFix(call *ast.CallExpr) []analysis.TextEdit {
	cur, _ := c.files.FindNode(call)
	set, inCall := cur.Parent().Node().(*ast.CallExpr)
	get, ofCall := call.Args[0].(*ast.CallExpr)
	if !inCall || !ofCall || c.calleeName(call) != "append" {
		return nil
	}
	if c.calleeName(set) != "~/stm.Var.Set" || c.calleeName(get) != "~/stm.Var.Get" || c.text(c.subject(set)) != c.text(c.subject(get)) {
		return nil
	}
	for around := range cur.Enclosing((*ast.ForStmt)(nil), (*ast.RangeStmt)(nil), (*ast.FuncLit)(nil)) {
		if _, isFunction := around.Node().(*ast.FuncLit); isFunction {
			break
		}
		return nil
	}
	pkg, edits := c.imported("slices", get.Pos())
	return append(edits, insert(get.Pos(), pkg+".Clip("), insert(get.End(), ")"))
}
