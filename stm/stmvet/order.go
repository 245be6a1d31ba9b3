package main

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/ast/edge"
	"golang.org/x/tools/go/ast/inspector"
	"golang.org/x/tools/go/types/typeutil"

	"github.com/synodkit/synod/internal/syntax"
)

// order reports loops over a map that do what others see in its order. Tests may: what they simulate, the simulator checks.
func (c *vet) order() {
	for cur := range c.files.Preorder((*ast.RangeStmt)(nil)) {
		loop := cur.Node().(*ast.RangeStmt)
		if !c.overMap(loop) || strings.HasSuffix(c.position(loop.Pos()).Filename, "_test.go") {
			continue
		}
		if what := c.inTurn(cur.ChildAt(edge.RangeStmt_Body, -1), loop, map[ast.Node]bool{}); what != "" {
			c.report(finding{pos: loop.Pos(), rule: ruleOrder, what: what + " in the order of a map"})
		}
	}
}

// overMap reports whether a loop takes the entries from a map, or from an iterator of package maps.
func (c *vet) overMap(loop *ast.RangeStmt) bool {
	_, isMap := c.info.TypeOf(loop.X).Underlying().(*types.Map)
	call, ok := ast.Unparen(loop.X).(*ast.CallExpr)
	return loop.Key != nil && (isMap || ok && c.isOf(call, "maps", ""))
}

// inTurn is the first thing in code for which it matters when it is done, or "". root is the loop, or a function that it calls.
func (c *vet) inTurn(code inspector.Cursor, root ast.Node, seen map[ast.Node]bool) (what string) {
	seen[root] = true
	code.Inspect([]ast.Node{(*ast.FuncLit)(nil), (*ast.AssignStmt)(nil), (*ast.CallExpr)(nil)}, func(cur inspector.Cursor) bool {
		if _, later := cur.Node().(*ast.FuncLit); later || what != "" {
			return false
		}
		switch n := cur.Node().(type) {
		case *ast.AssignStmt:
			for i, r := range n.Rhs {
				x := n.Lhs[i]
				_, whole := x.(*ast.Ident)
				if call, ok := ast.Unparen(r).(*ast.CallExpr); ok && c.builtin(call) == "append" && c.lasts(root, x, !whole) && !c.sorted(x) {
					what = "an append to " + types.ExprString(x)
				}
			}
		case *ast.CallExpr:
			what = c.callInTurn(n, root, seen)
		}
		return true
	})
	return what
}

func (c *vet) callInTurn(call *ast.CallExpr, root ast.Node, seen map[ast.Node]bool) string {
	k, _, _ := c.known(call)
	sel := syntax.Selector(c.info, call.Fun)
	method := sel != nil && c.info.Selections[sel] != nil
	switch {
	case k.rule == "pure":
		return ""
	case k.rule == ruleGo || method && c.acts(sel.X) || slices.ContainsFunc(call.Args, c.acts):
		return types.ExprString(call.Fun)
	}
	f, ok := c.callee(call)
	if !ok || seen[f.Node()] || method && !c.lasts(root, sel.X, true) {
		return ""
	}
	if what := c.inTurn(f, f.Node(), seen); what != "" {
		return types.ExprString(call.Fun) + " (" + what + ")"
	}
	return ""
}

// acts reports whether e is a context or a transaction, of stm or of a package beside it: what is done with one is a step of a simulation, or a part of one.
func (c *vet) acts(e ast.Expr) bool {
	t := c.info.TypeOf(e)
	n := named(t)
	return n != nil && (isContext(t) || n.Obj().Name() == "Tx" && n.Obj().Pkg() != nil && strings.HasPrefix(c.lib.key(n.Obj().Pkg()), "~/"))
}

// lasts reports whether all turns share x: it was declared outside of root, or is a part of the receiver. What a loop keeps by its own key is no such thing.
func (c *vet) lasts(root ast.Node, x ast.Expr, part bool) bool {
	loop, ok := root.(*ast.RangeStmt)
	if i, indexed := x.(*ast.IndexExpr); ok && indexed && types.ExprString(i.Index) == types.ExprString(loop.Key) {
		return false
	}
	v, ok := c.owner(x).(*types.Var)
	return ok && (c.outside(root, v) || part && v.Kind() == types.RecvVar)
}

// sorted reports whether x is sorted further down, perhaps by a function of this package.
func (c *vet) sorted(x ast.Expr) bool {
	for _, use := range c.uses[c.owner(x)] {
		for cur := range use.Enclosing((*ast.CallExpr)(nil)) {
			call := cur.Node().(*ast.CallExpr)
			if call.Pos() < x.Pos() {
				break
			}
			if c.sorts(call) {
				return true
			}
		}
	}
	return false
}

// sorts reports whether a call sorts, or is of a function of this package in which one does.
func (c *vet) sorts(call *ast.CallExpr) bool {
	if c.isOf(call, "slices", "Sort") || c.isOf(call, "sort", "") {
		return true
	}
	if f, ok := c.callee(call); ok {
		for in := range f.Preorder((*ast.CallExpr)(nil)) {
			if x := in.Node().(*ast.CallExpr); c.isOf(x, "slices", "Sort") || c.isOf(x, "sort", "") {
				return true
			}
		}
	}
	return false
}

// isOf reports whether a call is of a function of a package whose name starts so.
func (c *vet) isOf(call *ast.CallExpr, pkg, prefix string) bool {
	f := typeutil.StaticCallee(c.info, call)
	return f != nil && f.Pkg() != nil && f.Pkg().Path() == pkg && strings.HasPrefix(f.Name(), prefix)
}

// callee is the declaration of the function that a call names, if it is one of this package.
func (c *vet) callee(call *ast.CallExpr) (inspector.Cursor, bool) {
	f := typeutil.StaticCallee(c.info, call)
	if f == nil {
		return inspector.Cursor{}, false
	}
	def, ok := c.defs[f.Origin()]
	if !ok {
		return def, false
	}
	return def.Parent(), true
}
