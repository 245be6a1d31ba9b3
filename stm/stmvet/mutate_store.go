package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ast/edge"
	"golang.org/x/tools/go/ast/inspector"
)

// storeCopy says how a copy of v, which stmt changes, gets back to where v was read. It returns the
// Set to add after stmt, or "" if the code has one. Without ok, a copy could change the result.
func (c *vet) storeCopy(v types.Object, stmt inspector.Cursor) (set string, ok bool) {
	def, ok := c.defs[v]
	if !ok || functionAround(def) != functionAround(stmt) {
		return "", false
	}
	if update, ok := functionAround(def).Parent().Node().(*ast.CallExpr); ok && def.ParentEdgeKind() == edge.Field_Names {
		_, _, fn := c.known(update)
		returned := certainlyAfter(stmt, func(n ast.Node) bool {
			r, ok := n.(*ast.ReturnStmt)
			return ok && len(r.Results) > 0 && c.owner(r.Results[0]) == v
		})
		return "", fn != nil && fn.Name() == "Update" && returned != nil
	}
	assign, ok := def.Parent().Node().(*ast.AssignStmt)
	if !ok || assign.Lhs[0] != def.Node() {
		return "", false
	}
	get := c.readBehind(assign.Rhs[0])
	if get == nil {
		return "", false
	}
	if back := certainlyAfter(stmt, func(n ast.Node) bool { return c.setsBack(n, get, v) }); back != nil {
		return "", !c.mayTouch(get, functionAround(def), back.Pos())
	}
	_, isCall := stmt.Node().(*ast.ExprStmt)
	mayAddKey := isCall && len(get.Args) > 1 // delete and sort accept the nil of a missing key
	mayHaveChanged := c.reassigned(v) || !isReference(v.Type()) && len(c.uses[v]) > 1
	if mayAddKey || mayHaveChanged || c.usedAgain(get, v.Parent()) {
		return "", false
	}
	set = c.setter(assign.Rhs[0], v.Name())
	return set, set != "" && !c.mayTouch(get, functionAround(def), outermostLoop(stmt, v).End())
}

func functionAround(cur inspector.Cursor) inspector.Cursor {
	for function := range cur.Enclosing((*ast.FuncDecl)(nil), (*ast.FuncLit)(nil)) {
		return function
	}
	return cur
}

// readBehind returns the Get or Load of which e is the result or a shallow copy, or nil.
func (c *vet) readBehind(e ast.Expr) *ast.CallExpr {
	switch e := ast.Unparen(e).(type) {
	case *ast.StarExpr:
		return c.readBehind(e.X)
	case *ast.CallExpr:
		switch c.calleeName(e) {
		case "slices.Clone", "maps.Clone":
			return c.readBehind(e.Args[0])
		case "~/stm.Var.Get", "~/stm.Var.Load", "~/stm/tmap.Map.Get":
			return e
		}
	}
	return nil
}

// setsBack reports whether n is a statement that stores v where get has read.
func (c *vet) setsBack(n ast.Node, get *ast.CallExpr, v types.Object) bool {
	stmt, ok := n.(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := stmt.X.(*ast.CallExpr)
	if !ok || !slices.Contains([]string{"~/stm.Var.Set", "~/stm.Var.Store", "~/stm/tmap.Map.Set"}, c.calleeName(call)) {
		return false
	}
	same := func(a, b ast.Expr) bool { return c.text(a) == c.text(b) }
	last := len(call.Args) - 1
	return same(c.subject(call), c.subject(get)) && slices.EqualFunc(call.Args[:last], get.Args, same) && c.owner(call.Args[last]) == v
}

// certainlyAfter returns a wanted statement that runs whenever stmt has run, or nil.
func certainlyAfter(stmt inspector.Cursor, wanted func(ast.Node) bool) ast.Node {
	for around := stmt; around != functionAround(stmt); around = around.Parent() {
		switch around.Node().(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			if mayLeave(around) { // in a later iteration
				return nil
			}
		}
		if k := around.ParentEdgeKind(); k != edge.BlockStmt_List && k != edge.CaseClause_Body {
			continue
		}
		for next, ok := around.NextSibling(); ok; next, ok = next.NextSibling() {
			if wanted(next.Node()) {
				return next.Node()
			}
			if mayLeave(next) {
				return nil
			}
		}
	}
	return nil
}

// mayLeave reports whether a statement contains a return or a jump.
func mayLeave(stmt inspector.Cursor) bool {
	for jump := range stmt.Preorder((*ast.ReturnStmt)(nil), (*ast.BranchStmt)(nil)) {
		if functionAround(jump) == functionAround(stmt) {
			return true
		}
	}
	return false
}

// mayTouch reports whether a call between get and end may use the same Var, under any name.
func (c *vet) mayTouch(get *ast.CallExpr, function inspector.Cursor, end token.Pos) bool {
	isTx := func(e ast.Expr) bool { return c.lib.isTx(c.info.TypeOf(e)) }
	_, _, reader := c.known(get)
	for cur := range function.Preorder((*ast.CallExpr)(nil)) {
		call := cur.Node().(*ast.CallExpr)
		if call.Pos() < get.End() || call.Pos() >= end || !slices.ContainsFunc(call.Args, isTx) {
			continue
		}
		_, _, fn := c.known(call)
		if fn == nil || fn.Pkg() != reader.Pkg() || fn.Signature().Recv() == nil {
			return true
		}
		if types.Identical(c.receiverType(call), c.receiverType(get)) {
			return true
		}
	}
	return false
}

func (c *vet) receiverType(call *ast.CallExpr) types.Type {
	if method, ok := ast.Unparen(call.Fun).(*ast.SelectorExpr); ok {
		return c.info.Uses[method.Sel].(*types.Func).Signature().Recv().Type()
	}
	return nil
}

// aliased reports whether another variable, which is used after pos, may lead to the memory of l.
// It would not see a write to a copy.
func (f *flow) aliased(l location, pos token.Pos) bool {
	isLater := func(use inspector.Cursor) bool { return use.Node().Pos() >= pos }
	for other, s := range f.vars {
		onTheWay := slices.ContainsFunc(l.steps, func(at step) bool { return types.Identical(at.typ, other.Type()) })
		if other != f.owner(l.root) && s.shared() && onTheWay && slices.ContainsFunc(f.uses[other], isLater) {
			return true
		}
	}
	return false
}

// canRepeat reports whether a fix may read and assign the elements on the way to l once more.
func (c *vet) canRepeat(write ast.Node, l location) bool {
	_, isCall := write.(*ast.CallExpr)
	for _, s := range l.steps[:len(l.steps)-1] {
		if isCall && cloner(s.typ) == "maps" { // the key may be missing, and the copy would add it
			return false
		}
		if s.index == nil {
			continue
		}
		for n := range ast.Preorder(s.index) {
			if call, ok := n.(*ast.CallExpr); ok && c.builtin(call) != "len" {
				return false
			}
		}
	}
	return true
}

// discarded reports whether the result of a call is unused, so that only its write in place counts.
func (c *vet) discarded(call *ast.CallExpr) bool {
	cur, _ := c.files.FindNode(call)
	if assign, ok := cur.Parent().Node().(*ast.AssignStmt); ok {
		return c.text(assign.Lhs[0]) == "_"
	}
	return cur.ParentEdgeKind() == edge.ExprStmt_X
}
