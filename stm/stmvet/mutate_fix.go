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
	"golang.org/x/tools/go/ast/edge"
	"golang.org/x/tools/go/ast/inspector"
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

// cloner returns the package whose Clone copies a t, or "" if there is none.
func cloner(t types.Type) string {
	switch underlying(t).(type) {
	case *types.Slice:
		return "slices"
	case *types.Map:
		return "maps"
	}
	return ""
}

func copyAdvice(l location) string {
	for _, s := range slices.Backward(l.steps) {
		if pkg := cloner(s.typ); pkg != "" {
			return "change a copy from " + pkg + ".Clone, and Set that"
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

// wrap passes the first argument of a call through a function of package slices.
func (c *vet) wrap(call *ast.CallExpr, function string) []analysis.TextEdit {
	e := call.Args[0]
	if cloner(c.info.TypeOf(e)) == "" || c.discarded(call) {
		return nil
	}
	pkg, edits := c.imported("slices", e.Pos())
	return append(edits, insert(e.Pos(), pkg+"."+function+"("), insert(e.End(), ")"))
}

// copyFirst returns the fix for a statement that writes to l: it copies all that is shared on the
// way there, and sees to it that the copy is Set. It returns nil if the write could get lost.
func (f *flow) copyFirst(write ast.Node, l location) []analysis.TextEdit {
	cur, _ := f.files.FindNode(write)
	stmt := cur.Parent()
	if k := stmt.ParentEdgeKind(); k != edge.BlockStmt_List && k != edge.CaseClause_Body {
		return nil
	}
	switch stmt.Node().(type) {
	case *ast.AssignStmt, *ast.IncDecStmt, *ast.ExprStmt:
	default:
		return nil
	}
	if !f.canRepeat(write, l) {
		return nil
	}
	begin := stmt.Node().Pos()
	end := stmt.Node().End()
	root, isVariable := l.root.(*ast.Ident)
	if !isVariable {
		name := f.unusedName("changed", begin)
		set := f.setter(l.root, name)
		copies, edits := f.copies(l, name, begin)
		if set == "" || copies == "" || f.aliased(l, begin) || strings.Count(f.text(stmt.Node()), f.text(l.root)) > 1 {
			return nil
		}
		before, after, _ := strings.Cut(f.text(stmt.Node()), f.text(l.root))
		text := "{\n" + name + " := " + f.text(l.root) + "\n" + copies + before + name + after + "\n" + set + "\n}"
		return append(edits, analysis.TextEdit{Pos: begin, End: end, NewText: []byte(text)})
	}
	v := f.info.ObjectOf(root)
	copies, edits := f.copies(l, root.Name, begin)
	if copies == "" {
		return nil
	}
	set, ok := f.storeCopy(v, stmt)
	if !ok || f.aliased(l, outermostLoop(stmt, v).Pos()) {
		return nil
	}
	if set != "" {
		edits = append(edits, insert(end, "\n"+set))
	}
	if len(l.steps) == 1 && cloner(v.Type()) != "" && !f.reassigned(v) {
		begin = outermostLoop(stmt, v).Pos()
	}
	return append(edits, insert(begin, copies))
}

// copies returns the statements that replace each shared reference on the way from root to l, and
// the imports that they need. It returns "" if one cannot be replaced.
func (c *vet) copies(l location, root string, pos token.Pos) (statements string, imports []analysis.TextEdit) {
	path := root
	assignable := true
	inMap := false
	var packages []string
	for _, s := range l.steps {
		if isReference(s.typ) && s.from.shared() {
			if !assignable {
				return "", nil
			}
			copied := "new(*" + path + ")"
			if pkg := cloner(s.typ); pkg != "" {
				name, edits := c.imported(pkg, pos)
				if !slices.Contains(packages, pkg) {
					packages = append(packages, pkg)
					imports = append(imports, edits...)
				}
				copied = name + ".Clone(" + path + ")"
			} else if s.part != pointee { // a callee may write at any depth behind the pointer
				return "", nil
			}
			statements += path + " = " + copied + "\n"
		}
		assignable = isReference(s.typ) || !inMap // a field of a map's element is not
		if isReference(s.typ) {
			inMap = cloner(s.typ) == "maps"
		}
		path = strings.Replace(s.syntax, "%s", path, 1)
	}
	return statements, imports
}

// setter returns the call that stores value where the call get has read, or "" if get is no Get.
func (c *vet) setter(get ast.Expr, value string) string {
	call, ok := get.(*ast.CallExpr)
	if !ok || c.calleeName(call) != "~/stm.Var.Get" && c.calleeName(call) != "~/stm/tmap.Map.Get" {
		return ""
	}
	text := strings.TrimSuffix(c.text(ast.Unparen(call.Fun)), "Get") + "Set("
	for _, arg := range call.Args {
		text += c.text(arg) + ", "
	}
	for n := range ast.Preorder(call) { // the same words must mean the same Var and key later
		if inner, ok := n.(*ast.CallExpr); ok && inner != call {
			return ""
		}
		if id, ok := n.(*ast.Ident); ok && (id.Name == value || c.reassigned(c.info.Uses[id])) {
			return ""
		}
	}
	return text + value + ")"
}

// usedAgain reports whether the Var or map that get has read appears again in scope. An added Set
// could then undo a write or a deletion.
func (c *vet) usedAgain(get *ast.CallExpr, scope *types.Scope) bool {
	container := c.subject(get)
	return slices.ContainsFunc(c.uses[c.owner(container)], func(use inspector.Cursor) bool {
		if use.Node().Pos() < get.End() || !scope.Contains(use.Node().Pos()) {
			return false
		}
		for around := range use.Enclosing() {
			if e, ok := around.Node().(ast.Expr); ok && types.ExprString(e) == types.ExprString(container) {
				return true
			}
		}
		return false
	})
}

func (c *vet) reassigned(v types.Object) bool {
	return slices.ContainsFunc(c.uses[v], func(use inspector.Cursor) bool {
		k := use.ParentEdgeKind()
		return k == edge.AssignStmt_Lhs || k == edge.IncDecStmt_X
	})
}

// outermostLoop returns the outermost loop around stmt that v outlives, or else stmt. A copy
// before that loop is made once.
func outermostLoop(stmt inspector.Cursor, v types.Object) ast.Node {
	outermost := stmt.Node()
	for loop := range stmt.Enclosing((*ast.ForStmt)(nil), (*ast.RangeStmt)(nil)) {
		if loop.Node().Pos() > v.Pos() && loop.ParentEdgeKind() == edge.BlockStmt_List {
			outermost = loop.Node()
		}
	}
	return outermost
}
